-- ARGV: the head, and the header's version.
--
-- Needs basics.lua.

if (call('hget', TAIL, 'head') or '0') ~= ARGV[1] or not hasHeader(ARGV[2]) then return 0 end
call('hdel', RECORDS, '0 header')
return call('del', TAIL)

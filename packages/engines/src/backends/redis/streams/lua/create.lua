-- ARGV: the partition count. Returns 1 if the stream is new.
--
-- Needs basics.lua.

return call('hsetnx', TAIL, 'offsets', zeros(tonumber(ARGV[1])))

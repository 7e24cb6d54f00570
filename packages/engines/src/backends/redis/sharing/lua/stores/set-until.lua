-- Own arguments: the value, and its TTL or ''. Redis deletes expired values itself. This also removes them from the
-- index, and announces them.
--
-- Needs change.lua, announce-expired.lua.

announceExpired(KEYS[2])
if ARGV[4] == '' then
  redis.call('set', KEYS[1], ARGV[3])
  kept()
else
  redis.call('set', KEYS[1], ARGV[3], 'px', ARGV[4])
  keptFor(ARGV[4])
end
return done(1)

-- Own arguments: the value.
--
-- Needs change.lua.

redis.call('set', KEYS[1], ARGV[3])
kept()
return done(1)

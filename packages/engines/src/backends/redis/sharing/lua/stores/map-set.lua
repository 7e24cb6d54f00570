-- Own arguments: the field and its value.
--
-- Needs change.lua.

redis.call('hset', KEYS[1], ARGV[3], ARGV[4])
kept()
return done(1)

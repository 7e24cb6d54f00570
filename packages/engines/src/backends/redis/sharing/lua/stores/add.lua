-- Own arguments: the amount.
--
-- Needs change.lua.

redis.call('incrby', KEYS[1], ARGV[3])
kept()
return done(1)

-- Own arguments: the field.
--
-- Needs change.lua.

redis.call('hdel', KEYS[1], ARGV[3])
gone()
return done(1)

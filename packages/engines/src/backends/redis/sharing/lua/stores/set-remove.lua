-- Own arguments: the member.
--
-- Needs change.lua.

redis.call('srem', KEYS[1], ARGV[3])
gone()
return done(1)

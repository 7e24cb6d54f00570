-- Own arguments: the member.
--
-- Needs change.lua.

redis.call('sadd', KEYS[1], ARGV[3])
kept()
return done(1)

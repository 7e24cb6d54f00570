-- Also announces a value that had expired, since no sweep will find it once it is out of the index.
--
-- Needs change.lua.

local result = redis.call('del', KEYS[1])
if redis.call('zrem', KEYS[2], ARGV[2]) > result then redis.pcall('publish', ARGV[1], ARGV[2]) end
return done(result)

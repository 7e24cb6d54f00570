-- KEYS: as for join.lua. ARGV: channel, room, entry.
--
-- Needs once-only.lua.

local earlier = earlierResult()
if earlier then return earlier end
redis.call('zrem', KEYS[2], ARGV[3])
if redis.call('hdel', KEYS[1], ARGV[3]) == 1 then redis.pcall('publish', ARGV[1], ARGV[2]) end
remember(redis.pcall, 1)

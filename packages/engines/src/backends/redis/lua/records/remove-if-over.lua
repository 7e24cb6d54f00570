-- KEYS: revisions, values, index, expiry. ARGV: key.

local time = redis.call('time')
local over = redis.call('zscore', KEYS[4], ARGV[1])
if not over or tonumber(over) > time[1] * 1000 + math.floor(time[2] / 1000) then return 0 end
redis.call('hdel', KEYS[2], ARGV[1])
redis.call('zrem', KEYS[3], ARGV[1])
redis.call('zrem', KEYS[4], ARGV[1])
return redis.call('hdel', KEYS[1], ARGV[1])

-- KEYS: the reminders, a sorted set. ARGV: the time, the stream, and 1 to add it. The deletion lets a full server add.

local member = ARGV[1] .. ' ' .. ARGV[2]
redis.call('zrem', KEYS[1], member)
return ARGV[3] == '1' and redis.call('zadd', KEYS[1], ARGV[1], member) or 0

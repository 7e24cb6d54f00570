-- The start of every write. KEYS: value, index, the writer's sequence numbers. ARGV: channel, key, and the write's own
-- arguments.
--
-- Needs now.lua, once-only.lua.

local earlier = earlierResult()
if earlier then return earlier end

local function kept(ends)
  redis.call('zadd', KEYS[2], ends or '+inf', ARGV[2])
end

local function gone()
  if redis.call('exists', KEYS[1]) == 0 then redis.call('zrem', KEYS[2], ARGV[2]) end
end

-- The value and its index entry expire together. Redis keeps a value for all of its last millisecond.
local function keptFor(ms)
  redis.call('pexpireat', KEYS[1], string.format('%.0f', now + ms))
  kept(now + ms + 1)
end

-- Ends a write, whose result is 1 or 0. The write stays applied if this user may not publish.
local function done(result)
  remember(redis.call, result)
  if result ~= 0 then redis.pcall('publish', ARGV[1], ARGV[2]) end
  return result
end

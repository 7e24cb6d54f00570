-- Removes expired keys from an index, announces them on the channel ARGV[1], and returns their number.
--
-- Needs now.lua, and from TypeScript: SWEEP_MAX.

local function announceExpired(index)
  local ended = redis.call('zrangebyscore', index, '-inf', '(' .. now, 'limit', 0, SWEEP_MAX)
  for _, key in ipairs(ended) do
    redis.call('zrem', index, key)
    redis.pcall('publish', ARGV[1], key)
  end
  return #ended
end

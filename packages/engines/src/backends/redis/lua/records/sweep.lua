-- Sets the expiry of `added`, if given, and deletes up to `most` expired records.

local function sweep(revisions, values, index, expiry, most, added, ms)
  local time = redis.call('time')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)
  if added then redis.call('zadd', expiry, string.format('%.0f', now + ms), added) end
  local over = redis.call('zrangebyscore', expiry, '-inf', string.format('%.0f', now), 'limit', 0, most)
  for _, key in ipairs(over) do
    redis.call('hdel', revisions, key)
    redis.call('hdel', values, key)
    redis.call('zrem', index, key)
    redis.call('zrem', expiry, key)
  end
  return #over
end

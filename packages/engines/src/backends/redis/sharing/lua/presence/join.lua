-- KEYS: data by entry, expiry times, the writer's sequence numbers. ARGV: channel, room, TTL, entry, data, '1' for a
-- renewal, and the time of the join if known.
--
-- Returns the time of the join, followed by `new` if the entry did not exist. It has three decimals, because two joins
-- can fall within one millisecond.
--
-- Needs now.lua, once-only.lua, and from TypeScript: UNKNOWN.

local function join()
  for _, over in ipairs(redis.call('zrangebyscore', KEYS[2], '-inf', now)) do
    redis.call('zrem', KEYS[2], over)
    redis.call('hdel', KEYS[1], over)
  end
  -- A full server refuses a script only at its first write, and never refuses this one.
  if ARGV[6] == '1' then redis.call('pexpire', KEYS[2], ARGV[3]) end
  redis.call('zadd', KEYS[2], now + ARGV[3], ARGV[4])
  -- A server that has lost data has no entry, or an older one.
  local had, data = string.match(redis.call('hget', KEYS[1], ARGV[4]) or '-1 ', '^(%S*) (.*)')
  if ARGV[6] ~= '1' or tonumber(had) < (tonumber(ARGV[7]) or 0) or (ARGV[7] == UNKNOWN and data ~= ARGV[5]) then
    -- The clock may have been set back. No entry is named 'last'.
    local last = tonumber(redis.call('hget', KEYS[1], 'last') or 0)
    local at = tonumber(ARGV[7]) or math.max(now + time[2] % 1000 / 1000, last + 0.002)
    local function written(ms) return string.format('%.3f', ms) end
    redis.call('hset', KEYS[1], ARGV[4], written(at) .. ' ' .. ARGV[5], 'last', written(math.max(at, last)))
    redis.pcall('publish', ARGV[1], ARGV[2])
  end
  for key = 1, 2 do redis.call('pexpire', KEYS[key], ARGV[3]) end
  remember(redis.call, 1)
end

local was = redis.call('hget', KEYS[1], ARGV[4]) and '' or ' new'
if not earlierResult() then join() end
return string.match(redis.call('hget', KEYS[1], ARGV[4]) or '', '^%S*') .. was

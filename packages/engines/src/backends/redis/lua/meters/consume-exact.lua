-- An exact sliding window: a list with the time of each unit that still counts, oldest first.
--
-- KEYS: quota. ARGV: amount, max, window, and '1' if a full server must accept it. Returns {waitMs, remaining,
-- resetMs}.
--
-- Needs now.lua.

local amount, max, window = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
-- A full server refuses a script only until its first write, and never refuses this one, which removes nothing.
if ARGV[4] then redis.call('ltrim', KEYS[1], 0, -1) end
local first = redis.call('lindex', KEYS[1], 0)
while first and tonumber(first) + window <= now do
  redis.call('lpop', KEYS[1])
  first = redis.call('lindex', KEYS[1], 0)
end
local last = redis.call('lindex', KEYS[1], -1)
if last and tonumber(last) > now then
  -- The clock was set back.
  for i, at in ipairs(redis.call('lrange', KEYS[1], 0, -1)) do
    if tonumber(at) > now then redis.call('lset', KEYS[1], i - 1, string.format('%.0f', now)) end
  end
  redis.call('pexpire', KEYS[1], string.format('%.0f', math.ceil(window / 1000) + 1))
end
local remaining = max - redis.call('llen', KEYS[1])
if amount > remaining then
  local wait = redis.call('lindex', KEYS[1], amount - remaining - 1) + window - now
  return {math.max(1, math.ceil(wait / 1000)), remaining, math.ceil((math.min(last - now, 0) + window) / 1000)}
end
for i = 1, amount do redis.call('rpush', KEYS[1], string.format('%.0f', now)) end
redis.call('pexpire', KEYS[1], string.format('%.0f', math.ceil(window / 1000) + 1))
return {0, remaining - amount, math.ceil(window / 1000)}

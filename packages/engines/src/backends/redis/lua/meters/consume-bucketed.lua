-- The algorithm of `consumeInWindow`, on a list that holds the time and then the amount of each bucket.
--
-- KEYS: window. ARGV: amount, max, window. Returns {waitMs, remaining, resetMs}.
--
-- Needs now.lua, and from TypeScript: SLOTS.

local amount, remaining, window = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
local ttl = string.format('%.0f', math.ceil(window / 1000) + 1)
local list = redis.call('lrange', KEYS[1], 0, -1)
local first, last = 1, #list - 1
while first <= last and list[first] + window <= now do first = first + 2 end
for i = first, last, 2 do
  remaining = remaining - list[i + 1]
  if tonumber(list[i]) > now then
    -- The clock was set back.
    list[i] = now
    redis.call('lset', KEYS[1], i - 1, string.format('%.0f', now))
    redis.call('pexpire', KEYS[1], ttl)
  end
end
if amount > 0 and amount <= remaining then
  local slot = window / SLOTS
  if first <= last and math.floor(list[last] / slot) == math.floor(now / slot) then
    redis.call('lset', KEYS[1], -2, string.format('%.0f', now))
    redis.call('lset', KEYS[1], -1, string.format('%.0f', list[last + 1] + amount))
  else
    redis.call('rpush', KEYS[1], string.format('%.0f', now), ARGV[1])
  end
  if first > 1 then redis.call('ltrim', KEYS[1], first - 1, -1) end
  redis.call('pexpire', KEYS[1], ttl)
  return {0, remaining - amount, math.ceil(window / 1000)}
end
local wait, reset, missing = 0, 0, amount - remaining
for i = first, last, 2 do
  reset = math.max(1, math.ceil((list[i] - now + window) / 1000))
  if amount > 0 and missing > 0 then wait = reset end
  missing = missing - list[i + 1]
end
return {wait, remaining, reset}

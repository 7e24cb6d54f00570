-- The generic cell rate algorithm: the key holds the time at which the bucket is full again, and the debt is the time
-- until then. A reservation is allowed while the debt is at most one burst, so the debt exceeds two bursts only if the
-- clock was set back.
--
-- KEYS: meter. ARGV: cost, burst, and '1' to reserve. Returns the debt if granted, or else {waitMs, isAhead, debt}.
--
-- Needs now.lua.

local cost, burst = tonumber(ARGV[1]), tonumber(ARGV[2])
local function store(debt)
  redis.call('set', KEYS[1], string.format('%.0f', now + debt), 'px', string.format('%.0f', math.ceil(debt / 1000) + 1))
end
local debt = math.max(0, tonumber(redis.call('get', KEYS[1]) or '0') - now)
if debt > 2 * burst + 1 then
  debt = burst
  store(debt)
end
local wait = debt + cost - burst
if wait < 1 then
  store(debt + cost)
  return debt + cost
end
if ARGV[3] == '1' and debt < burst + 1 then
  store(debt + cost)
  return {math.ceil(wait / 1000), 1, debt + cost}
end
return {math.ceil(wait / 1000), 0, debt}

-- KEYS: lease, last, waiting. ARGV: attempt, TTL, and the mode: '' for a single try, 'asks' for a polling waiter,
-- 'told' for a subscribed one. Then '1' if a full server must accept it.
--
-- Returns the token. If the lease is held, returns its remaining time, its token, and 1 if the attempt has just joined
-- the queue.
--
-- Needs next-token.lua, and from TypeScript: HANDOVER_MISSED_MS.

-- A full server refuses a script only until its first write, and never refuses this one, which deletes nothing.
if ARGV[4] == '1' then redis.call('hdel', KEYS[1], '') end
local owner = redis.call('hget', KEYS[1], 'owner')
local token = owner and redis.call('hget', KEYS[1], 'token')
if owner and owner ~= ARGV[1] then
  if ARGV[3] ~= '' then redis.call('hsetnx', KEYS[1], 'awaited', '1') end
  local joined = 0
  if ARGV[3] == 'told' then
    local time = redis.call('time')
    local at = string.format('%.0f', time[1] * 1000000 + time[2])
    joined = redis.call('zadd', KEYS[3], 'nx', at, ARGV[1])
    redis.call('pexpire', KEYS[3], string.format('%.0f', math.max(tonumber(ARGV[2]), 4 * HANDOVER_MISSED_MS)))
  end
  return {false, redis.call('pttl', KEYS[1]), token, joined}
end
if not owner then
  token = grown(KEYS[2])
  redis.call('hset', KEYS[1], 'owner', ARGV[1], 'token', token)
  -- The lease was not handed over, so leave the queue. A stale entry would get another handover.
  if ARGV[3] == 'told' and redis.call('zrem', KEYS[3], ARGV[1]) == 1 and redis.call('exists', KEYS[3]) == 1 then
    redis.call('hset', KEYS[1], 'awaited', '1')
  end
end
redis.call('pexpire', KEYS[1], ARGV[2])
return token

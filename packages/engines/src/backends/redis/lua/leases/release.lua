-- KEYS: lease, waiting, last. ARGV: attempt, channel. The lease is handed to the first waiter, which must claim it
-- in time. Returns 2 if only polling waiters remain.
--
-- Needs next-token.lua, and from TypeScript: HANDOVER_MS.

local owner, awaited = unpack(redis.call('hmget', KEYS[1], 'owner', 'awaited'))
if owner ~= ARGV[1] then return redis.call('zrem', KEYS[2], ARGV[1]) end
redis.call('del', KEYS[1])
if not awaited then return 1 end
redis.call('zrem', KEYS[2], ARGV[1])
local first = redis.call('zrange', KEYS[2], 0, 0)[1]
-- A user that may not publish leaves the lease to the polling waiters.
if not first or type(redis.pcall('publish', ARGV[2], first)) ~= 'number' then return 2 end
redis.call('zrem', KEYS[2], first)
redis.call('hset', KEYS[1], 'owner', first, 'token', grown(KEYS[3]))
if redis.call('exists', KEYS[2]) == 1 then redis.call('hset', KEYS[1], 'awaited', '1') end
redis.call('pexpire', KEYS[1], HANDOVER_MS)
return 1

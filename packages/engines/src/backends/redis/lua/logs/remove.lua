-- KEYS: lease, log. ARGV: token.
--
-- Needs fence.lua.

if isFenceStale() then return -1 end
return redis.call('del', KEYS[2])

-- Implements `ShardStore.forwardsToCheck`, and schedules the next check of each record that it returns. Input: `isAll`,
-- to include records whose check is not due yet.
--
-- Needs the library, forwards.lua, and from TypeScript: MAINTAIN_MAX.

local identities =
  redis.call('zrangebyscore', FORWARD_CHECKS, '-inf', input.isAll and '+inf' or now, 'limit', 0, MAINTAIN_MAX)
if identities[1] then allowWhenFull() end
for _, identity in ipairs(identities) do
  local forward, stored = readForward(identity)
  results[#results + 1] = forward
  write(FORWARD_CHECKS, identity, stored
    and now + math.min(math.max(now - stored.written, CHECK_MIN_MS), CHECK_MAX_MS) or false)
end
return flushAndReply()

-- Implements `ShardStore.confirm`. Input: a list of `ForwardWrite`. If another sender has reserved the identity for the
-- same shard, the write succeeds, but that sender's record stays pending.
--
-- Needs the library, forwards.lua.

allowWhenFull()
for i, new in ipairs(input) do
  local _, old = readForward(new.identity)
  if old then results[i] = old.shard == new.shard else results[i] = not isHere(new.identity) end
  if results[i] and (not old or old.token == new.token) then writeForward(new) end
end
return flushAndReply()

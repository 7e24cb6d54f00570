-- Implements `ShardStore.reserve`. Input: `home`, the index of this shard, and the `writes`. Returns for each write
-- false if it is accepted, or else where the identity's job is.
--
-- Needs the library, forwards.lua.

local addsRecord = false
for i, new in ipairs(input.writes) do
  local old = readForward(new.identity)
  if old and old.version == new.replaces then
    write(FORWARDS, new.identity, false)
    write(FORWARD_CHECKS, new.identity, false)
    old = nil
  end
  old = old or isHere(new.identity) and {identity = new.identity, shard = input.home}
  results[i] = old and old.shard ~= new.shard and old
  if not results[i] and new.shard ~= input.home then
    addsRecord = addsRecord or not old
    writeForward(new, true)
  end
end
-- A server that is out of memory should refuse only new jobs. If this call adds no forwarding record, it only repeats
-- reservations or deletes records, so it may run.
if not addsRecord then allowWhenFull() end
return flushAndReply()

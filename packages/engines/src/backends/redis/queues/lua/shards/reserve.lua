-- Input: the index of this `home`, and the `writes`. Returns false for each write that is accepted.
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
-- Repeating the addition of a job that exists is not new work.
if not addsRecord then allowWhenFull() end
return flushAndReply()

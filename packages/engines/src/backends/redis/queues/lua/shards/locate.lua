-- Implements `ShardStore.locate`. Input: `home`, the index of this shard, and the `ids` of the jobs.
--
-- Needs the library, forwards.lua.

for i, id in ipairs(input.ids) do
  local forward = readForward('id ' .. id)
  results[i] = forward and forward.shard or isHere('id ' .. id) and input.home
end
return flushAndReply()

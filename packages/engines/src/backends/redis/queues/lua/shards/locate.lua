-- Input: the index of this `home`, and the `ids`.
--
-- Needs the library, forwards.lua.

for i, id in ipairs(input.ids) do
  local forward = readForward('id ' .. id)
  results[i] = forward and forward.shard or isHere('id ' .. id) and input.home
end
return flushAndReply()

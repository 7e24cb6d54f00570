-- Tries what Quorate's scripts need, and changes nothing. Calls of `try` follow, and then `return failures`: the name
-- of each need that has failed, followed by its error.

local failures = {}
local function try(need, attempt)
  local isOk, reply = pcall(attempt)
  local failure = type(reply) == 'table' and reply.err or not isOk and tostring(reply)
  if not failure then return end
  failures[#failures + 1] = need
  failures[#failures + 1] = failure
end

-- Tries what Quorate's scripts need, and changes nothing. KEYS: any key. Returns the name of each need that has failed,
-- followed by its error.

local failures = {}
local function try(need, attempt)
  local isOk, reply = pcall(attempt)
  local failure = type(reply) == 'table' and reply.err or not isOk and tostring(reply)
  if not failure then return end
  failures[#failures + 1] = need
  failures[#failures + 1] = failure
end
try('time', function() return redis.pcall('time') end)
try('keys', function() return redis.pcall('exists', KEYS[1] .. ':undeclared') end)
try('json', function() return cjson.encode(1) end)
try('packing', function() return struct.pack('B', 1) .. cmsgpack.pack(1) end)
return failures

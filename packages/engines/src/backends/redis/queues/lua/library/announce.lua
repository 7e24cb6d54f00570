-- A cluster sends a published message to every node, so a shard first tries the channel that is named after its `meta`
-- key. If this user may not publish, or the server has no sharded pub/sub, the call fails harmlessly.
--
-- Needs meta.lua.

local function announce(channel, detail)
  local message = detail and ARGV[2] .. '\0' .. detail or ARGV[2]
  if FORWARDS and (tonumber(redis.pcall('spublish', META, channel .. '\0' .. message)) or 0) > 0 then return end
  redis.pcall('publish', channel, message)
end

-- Defines `announce`, which publishes the queue's name on a channel. Redis Cluster sends an ordinary message to every
-- node. So a shard first tries sharded pub/sub, on the channel named after its `meta` key, and uses `publish` only if
-- that reaches nobody. Errors are ignored, because the client may lack the permission, or the server that command.
--
-- Needs meta.lua.

local function announce(channel, detail)
  local message = detail and ARGV[2] .. '\0' .. detail or ARGV[2]
  if FORWARDS and (tonumber(redis.pcall('spublish', META, channel .. '\0' .. message)) or 0) > 0 then return end
  redis.pcall('publish', channel, message)
end

-- Reads the queue's `meta`. It ends the script if the queue has shards, or if it does not know the queue's format.
--
-- Needs these from TypeScript: FORMAT, as a string.

-- KEYS is the result of `queueKeys`. Only a shard has FORWARDS.
local META, START, FORWARDS = unpack(KEYS)

local format, position, paused = unpack(redis.call('hmget', META, 'format', 'position', 'paused'))
if format and tonumber(format) > tonumber(FORMAT) then
  local shards = redis.call('hget', META, 'shards')
  return redis.error_reply(shards and 'SHARDS ' .. shards
    or 'FORMAT this queue was written by a newer release of Quorate: upgrade this process')
end

local isMarked = format == FORMAT

-- Stores the current format in `meta`. Call it before writing a job. It deletes the `claims` of format 1, which was a
-- sorted set instead of a hash, and which only a running worker needs.
local function markFormat()
  if isMarked then return end
  isMarked = true
  redis.call('hset', META, 'format', FORMAT)
  if format ~= '2' then redis.call('unlink', START .. 'claims') end
end

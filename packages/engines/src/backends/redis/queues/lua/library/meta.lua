-- Reads the queue's `meta`. It ends the script if the queue has shards, or if it does not know the queue's format.
--
-- Needs these from TypeScript: FORMAT, as a string.

-- KEYS comes from `queueKeys` in `layout.ts`. START is the common prefix of the queue's keys. FORWARDS is nil unless
-- this is a shard, so scripts also use it to test for a shard.
local META, START, FORWARDS = unpack(KEYS)

local format, position, paused = unpack(redis.call('hmget', META, 'format', 'position', 'paused'))
if format and tonumber(format) > tonumber(FORMAT) then
  local shards = redis.call('hget', META, 'shards')
  return redis.error_reply(shards and 'SHARDS ' .. shards
    or 'FORMAT this queue was written by a newer release of Quorate: upgrade this process')
end

local isMarked = format == FORMAT

-- Stores the current format version in `meta`. Call it before writing a job. When it upgrades a queue from format 1, it
-- deletes the key `claims`, which was a sorted set then and is a hash now. Only retried claim requests need that key.
local function markFormat()
  if isMarked then return end
  isMarked = true
  redis.call('hset', META, 'format', FORMAT)
  if format ~= '2' then redis.call('unlink', START .. 'claims') end
end

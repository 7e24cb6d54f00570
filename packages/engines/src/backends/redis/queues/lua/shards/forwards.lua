-- Reads and writes forwarding records. A stored record has its `shard`, its writer's `token`, when it was `written`,
-- and `pending` until it is confirmed.
--
-- Needs the library.

-- How long an unconfirmed forwarding record stays pending. Its writer has this long to store the job, before another
-- writer may replace the record.
local PENDING_MS = 10000
-- Maintenance checks repeatedly whether the job of a forwarding record still exists. The delay until the next check
-- equals the record's age, within these limits.
local CHECK_MIN_MS, CHECK_MAX_MS = 60000, 86400000

IS_HASH[FORWARDS] = true

local function readForward(identity)
  local text = redis.call('hget', FORWARDS, identity)
  if not text then return nil end
  local stored = cjson.decode(text)
  return {
    identity = identity,
    shard = stored.shard,
    version = text,
    isPending = stored.pending and now < stored.written + PENDING_MS,
  }, stored
end

local function writeForward(new, isPending)
  write(FORWARDS, new.identity,
    cjson.encode({shard = new.shard, token = new.token, written = now, pending = isPending}))
  write(FORWARD_CHECKS, new.identity, now + CHECK_MIN_MS)
end

local function isHere(identity)
  local kind, value = string.match(identity, '^(%a+) (.*)$')
  return readField(kind == 'id' and JOBS or DEDUPE, value) ~= false
end

local results = {}

local function flushAndReply()
  flush()
  return results[1] ~= nil and cjson.encode(results) or '[]'
end

-- KEYS: lease, last, revisions, values, index, removal, expiry. ARGV: token, key, expected revision, write id, value or
-- '' to delete, optional TTL. Returns {result, revision}.
--
-- A deletion's id is kept in a separate key, for longer than a client resends. A new record does not inherit its
-- predecessor's expiry. A full server accepts a script whose first write is a deletion, so a fenced write starts with
-- one: it is the result of work that has been done. So does a small update, such as a heartbeat, any update of a
-- schedule or of the membership of actors, and a record that existing work creates.
--
-- Needs next-token.lua, sweep.lua, fence.lua, and from TypeScript: CONTINUING_PREFIXES, SMALL_BYTES, SWEPT.

-- Whether a full server may rewrite the record at any size. See `REWRITABLE` in `new-work.ts`.
local function isRewritable(key)
  return string.find(key, '^actors/[^/]+/directory$') or string.find(key, '^actors/[^/]+/process/')
    or string.find(key, '^schedule/')
end

-- Whether a full server may create the record.
local function isContinuing(key)
  for _, prefix in ipairs(CONTINUING_PREFIXES) do
    if string.find(key, prefix, 1, true) == 1 then return true end
  end
  return false
end

local present, id = string.match(redis.call('hget', KEYS[3], ARGV[2]) or '0 ', '^(%d+) (.*)$')
if id == ARGV[4] then return {1, present} end
if present ~= '0' and redis.call('hexists', KEYS[4], ARGV[2]) == 0 then present = '0' end
if ARGV[5] == '' and redis.call('exists', KEYS[6]) == 1 then return {1, '0'} end
if isFenceStale() then return {-1, present} end
if present ~= ARGV[3] then return {0, present} end
if ARGV[5] == '' or (present == '0' and (ARGV[1] ~= '' or isContinuing(ARGV[2]))) then
  redis.call('zrem', KEYS[7], ARGV[2])
end
if ARGV[5] == '' then
  redis.call('hdel', KEYS[3], ARGV[2])
  redis.call('hdel', KEYS[4], ARGV[2])
  redis.call('zrem', KEYS[5], ARGV[2])
  redis.call('set', KEYS[6], '', 'px', 600000)
  return {1, '0'}
end
if present ~= '0' and (ARGV[1] ~= '' or #ARGV[5] <= SMALL_BYTES or isRewritable(ARGV[2])) then
  redis.call('hdel', KEYS[4], ARGV[2])
end
local revision = grown(KEYS[2])
redis.call('hset', KEYS[3], ARGV[2], revision .. ' ' .. ARGV[4])
redis.call('hset', KEYS[4], ARGV[2], ARGV[5])
if present == '0' then
  redis.call('zadd', KEYS[5], 0, ARGV[2])
  redis.call('zrem', KEYS[7], ARGV[2])
end
if ARGV[6] then sweep(KEYS[3], KEYS[4], KEYS[5], KEYS[7], SWEPT, ARGV[2], ARGV[6]) end
return {1, revision}

-- KEYS: data by entry, expiry times. Returns each entry with its time and data. With any ARGV, also returns the
-- server's replication id, or '' if this user may not read it.
--
-- Needs now.lua.

local found = {}
for _, entry in ipairs(redis.call('zrangebyscore', KEYS[2], '(' .. now, '+inf')) do
  found[#found + 1] = entry
  found[#found + 1] = redis.call('hget', KEYS[1], entry)
end
-- Entries cannot be renewed if the server accepts no writes, so test that. No entry has an empty name.
if #found == 0 or #found < 2 * redis.call('zcard', KEYS[2]) then
  local tried = redis.pcall('zrem', KEYS[2], '')
  local why =
    type(tried) == 'table' and (string.match(tried.err, 'MISCONF.*') or string.match(tried.err, 'NOREPLICAS.*'))
  if why then return redis.error_reply(why) end
end
if ARGV[1] then
  local info = redis.pcall('info', 'replication')
  found[#found + 1] = type(info) == 'string' and string.match(info, 'master_replid:(%x+)') or ''
end
return found

-- KEYS: revisions, values. ARGV: keys. Returns for each its revision and value, or an empty list. A record is missing
-- if the server has evicted either hash.

local found = {}
for at, key in ipairs(ARGV) do
  local revision = redis.call('hget', KEYS[1], key)
  local value = revision and redis.call('hget', KEYS[2], key)
  found[at] = value and {string.match(revision, '^%d+'), value} or {}
end
return found

-- Scans one page of leases, so that other clients are served in between.
--
-- KEYS: the prefix of all leases, passed as a key because the client may add its own key prefix; and an existing key,
-- so that a migrating slot is refused instead of being read in part. ARGV: cursor, pattern of the name's prefix.
-- Returns the next cursor, then the name, token and remaining time of each lease.

local start = string.gsub(KEYS[1], '[%*%?%[%]\\]', '\\%0')
local answer = redis.call('scan', ARGV[1], 'match', start .. ARGV[2] .. '*', 'count', 1000)
local found = {answer[1]}
for _, key in ipairs(answer[2]) do
  local token = redis.call('hget', key, 'token')
  if token then
    found[#found + 1] = string.sub(key, #KEYS[1] + 1)
    found[#found + 1] = token
    found[#found + 1] = redis.call('pttl', key)
  end
end
return found

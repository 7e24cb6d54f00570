-- KEYS: logs. ARGV: first and last position.

local found = {}
for at, log in ipairs(KEYS) do found[at] = redis.call('lrange', log, ARGV[1], ARGV[2]) end
return found

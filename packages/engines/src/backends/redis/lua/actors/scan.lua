-- KEYS: rows. ARGV: cursor, pattern, count. Returns the next cursor, followed by the keys.

local page = redis.call('hscan', KEYS[1], ARGV[1], 'match', ARGV[2], 'count', ARGV[3])
local result = { page[1] }
for i = 1, #page[2], 2 do result[#result + 1] = page[2][i] end
return result

-- KEYS: revisions, index. ARGV: prefix, lower bound, limit. Returns keys and revisions alternately. UTF-8 never
-- contains the byte 255.

local found = {}
for _, key in ipairs(redis.call('zrangebylex', KEYS[2], ARGV[2], '(' .. ARGV[1] .. '\255', 'limit', 0, ARGV[3])) do
  found[#found + 1] = key
  found[#found + 1] = string.match(redis.call('hget', KEYS[1], key), '^%d+')
end
return found

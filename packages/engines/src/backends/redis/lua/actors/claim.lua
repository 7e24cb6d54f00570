-- KEYS: fences. ARGV: the shard and generation of each claim.
--
-- Needs allow-when-full.lua.

allowWhenFull()
local results = {}
for i = 1, #ARGV, 2 do
  local stored = tonumber(string.match(redis.call('hget', KEYS[1], ARGV[i]) or '0', '^%d+'))
  local given = tonumber(ARGV[i + 1])
  if stored < given then redis.call('hset', KEYS[1], ARGV[i], ARGV[i + 1] .. ' 0') end
  results[#results + 1] = stored <= given and 1 or 0
end
return results

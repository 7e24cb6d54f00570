-- KEYS: quota. ARGV: window. Returns the amount that an exact window still counts.
--
-- Needs now.lua.

local count = 0
for _, at in ipairs(redis.call('lrange', KEYS[1], 0, -1)) do
  if tonumber(at) + tonumber(ARGV[1]) > now then count = count + 1 end
end
return count

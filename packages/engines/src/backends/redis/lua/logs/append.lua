-- KEYS: lease, log. ARGV: token, position, write id and entry.
--
-- Needs fence.lua.

local length = redis.call('llen', KEYS[2])
local position = tonumber(ARGV[2])
if position < length and redis.call('lindex', KEYS[2], position) == ARGV[3] then return 1 end
if isFenceStale() then return -1 end
if position ~= length then return 0 end
-- A full server refuses a script only until its first write, and never refuses this one, which removes nothing.
if position > 0 then redis.call('ltrim', KEYS[2], 0, -1) end
redis.call('rpush', KEYS[2], ARGV[3])
return 1

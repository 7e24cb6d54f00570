-- KEYS[1] is the lease, and ARGV[1] its token, or '' for an unfenced write.

local function isFenceStale() return ARGV[1] ~= '' and redis.call('hget', KEYS[1], 'token') ~= ARGV[1] end

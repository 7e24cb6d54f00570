-- KEYS: meter. Returns the debt of a token bucket.
--
-- Needs now.lua.

return string.format('%.0f', math.max(0, tonumber(redis.call('get', KEYS[1]) or '0') - now))

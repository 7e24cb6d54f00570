-- KEYS: index.
--
-- Needs now.lua.

return redis.call('zrangebyscore', KEYS[1], '(' .. now, '+inf')

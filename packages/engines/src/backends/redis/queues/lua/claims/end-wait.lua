-- KEYS: the own list of a claim. A full server accepts a script whose first write is a deletion.
--
-- Needs these from TypeScript: TOKEN_MS.

redis.call('del', KEYS[1])
redis.call('rpush', KEYS[1], '')
return redis.call('pexpire', KEYS[1], TOKEN_MS)

-- Ends a waiting claim early, by pushing a token to the claim's own list, which is KEYS[1]. It starts with `del`,
-- because a server that is out of memory still accepts a script whose first write is a deletion.
--
-- Needs these from TypeScript: TOKEN_MS.

redis.call('del', KEYS[1])
redis.call('rpush', KEYS[1], '')
return redis.call('pexpire', KEYS[1], TOKEN_MS)

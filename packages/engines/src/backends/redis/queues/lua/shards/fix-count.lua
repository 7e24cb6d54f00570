-- Implements `ShardStore.fixCount`. KEYS: the `meta` of the whole queue. ARGV: the number of shards.
--
-- Needs these from TypeScript: SHARDED_FORMAT.

if redis.call('exists', KEYS[1]) == 0 then redis.call('hset', KEYS[1], 'format', SHARDED_FORMAT, 'shards', ARGV[1]) end
return redis.call('hget', KEYS[1], 'shards') or 1

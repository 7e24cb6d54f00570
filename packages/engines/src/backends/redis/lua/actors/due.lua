-- KEYS: the due times of each shard. ARGV: until, limit, from. Returns a list of keys and times for each shard.

local pages = {}
for i = 1, #KEYS do
  pages[i] = redis.call('zrangebyscore', KEYS[i], ARGV[3], ARGV[1], 'withscores', 'limit', 0, ARGV[2])
end
return pages

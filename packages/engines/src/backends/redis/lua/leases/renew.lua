-- KEYS: lease. ARGV: token, TTL.

if redis.call('hget', KEYS[1], 'token') ~= ARGV[1] then return 0 end
return redis.call('pexpire', KEYS[1], ARGV[2])

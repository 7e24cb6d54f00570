-- KEYS: rows. ARGV: their keys. Returns '' for a missing row.

local values = {}
for i = 1, #ARGV do values[i] = redis.call('hget', KEYS[1], ARGV[i]) or '' end
return values

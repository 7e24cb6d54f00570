-- KEYS: the writer's sequence numbers, which select the node in a cluster. ARGV: channel, messages. A replica would
-- publish only to its own clients, and only a write reveals that it is one.
--
-- Needs once-only.lua.

local earlier = earlierResult()
if earlier then return earlier end
local tried = redis.pcall('zadd', KEYS[1], 'xx', 0, '')
if type(tried) == 'table' and string.find(tried.err, 'READONLY') then return tried end
for message = 2, #ARGV - 2 do redis.call('publish', ARGV[1], ARGV[message]) end
remember(redis.pcall, 1)

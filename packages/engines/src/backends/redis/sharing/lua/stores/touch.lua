-- Own arguments: the TTL, or '' to remove it.
--
-- Needs change.lua.

if redis.call('exists', KEYS[1]) == 0 then return done(0) end
if ARGV[3] == '' then
  redis.call('persist', KEYS[1])
  kept()
else
  keptFor(ARGV[3])
end
return done(1)

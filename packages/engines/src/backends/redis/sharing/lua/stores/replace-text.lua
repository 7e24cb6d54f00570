-- Own arguments: the digest of the old state, the new state, and 1 if the new text is empty and only records deletions.
--
-- Needs change.lua.

if redis.sha1hex(redis.call('get', KEYS[1]) or '') ~= ARGV[3] then return 0 end
-- Delete first: a full server then accepts the rest of the script.
if ARGV[5] == '1' then redis.call('zrem', KEYS[2], ARGV[2]) end
redis.call('set', KEYS[1], ARGV[4])
if ARGV[5] ~= '1' then kept() end
return done(1)

-- The tokens that wake waiting claims: see `wake-tokens.ts`. The key of a version's token has the version as its
-- suffix, and the key for other jobs has none. No claim waits on a shard.
--
-- Needs meta.lua, and from TypeScript: TOKEN_MS.

local function tokenKey(suffix) return START .. 'wake:' .. suffix end

local function addToken(suffix)
  if FORWARDS then return end
  local key = tokenKey(suffix)
  if redis.call('rpush', key, '') > 1 then redis.call('rpop', key) end
  redis.call('pexpire', key, TOKEN_MS)
end

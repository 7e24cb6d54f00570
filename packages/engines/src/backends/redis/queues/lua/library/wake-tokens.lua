-- The tokens that wake waiting claims: see `wake-tokens.ts`. Jobs with a version use the list `wake:<version>`, and
-- other jobs the list `wake:`. A shard gets no tokens, because claims never wait on one.
--
-- Needs meta.lua, and from TypeScript: TOKEN_MS.

local function tokenKey(suffix) return START .. 'wake:' .. suffix end

local function addToken(suffix)
  if FORWARDS then return end
  local key = tokenKey(suffix)
  if redis.call('rpush', key, '') > 1 then redis.call('rpop', key) end
  redis.call('pexpire', key, TOKEN_MS)
end

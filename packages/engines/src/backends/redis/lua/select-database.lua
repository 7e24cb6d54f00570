-- Selects a database, for the rest of its script only.
--
-- Needs these from TypeScript: DATABASE, NO_DATABASE.

do
  local selected = redis.pcall('select', DATABASE)
  if selected.err then return {err = NO_DATABASE .. ' cannot select database ' .. DATABASE .. ': ' .. selected.err} end
end

-- KEYS: revisions, values, index, expiry. ARGV: key, TTL.
--
-- Needs sweep.lua, and from TypeScript: SWEPT.

return sweep(KEYS[1], KEYS[2], KEYS[3], KEYS[4], SWEPT, ARGV[1], ARGV[2])

-- KEYS: revisions, values, index, expiry.
--
-- Needs sweep.lua.

return sweep(KEYS[1], KEYS[2], KEYS[3], KEYS[4], 1000)

-- Input: `state` and `limit`.
--
-- Needs the library, deletion.lua.

local count = deleteOldest(input.state, input.limit)
commitAndDeleteIfUnused()
return count

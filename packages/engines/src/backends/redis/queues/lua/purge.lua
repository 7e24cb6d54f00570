-- Deletes the oldest jobs in a state, and returns their number. Input: `state` and `limit`.
--
-- Needs the library, deletion.lua.

local count = deleteOldest(input.state, input.limit)
commitAndDeleteIfUnused()
return count

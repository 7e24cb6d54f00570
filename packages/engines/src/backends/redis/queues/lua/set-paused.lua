-- Pauses or resumes a queue. Input: `isPaused`.
--
-- Needs the library, deletion.lua.

allowWhenFull()
paused, wakes = input.isPaused, not input.isPaused
if not format then create() end
write(META, 'paused', paused and '1')
commitAndDeleteIfUnused()
return 0

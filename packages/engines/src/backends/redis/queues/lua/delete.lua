-- Deletes finished or expired jobs, and returns their number. Input: `ids`, and optionally a `condition` and the only
-- `state` to delete.
--
-- Needs the library, deletion.lua, condition.lua.

local count = 0
for _, job in ipairs(load(input.ids)) do
  if meets(job, input.condition) and hasEnded(job) and job.stage == (input.state or job.stage) then
    count = count + delete(job.stage, {job.ref})
  end
end
commitAndDeleteIfUnused()
return count

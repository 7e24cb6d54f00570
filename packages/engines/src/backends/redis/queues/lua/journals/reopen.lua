-- Makes a finished job wait again. Input: a list with one `JobReopening`. Returns 1 if the job was changed.
--
-- Needs the library, input-jobs.lua, condition.lua.

local job, new = jobs[1], input[1]
if not meets(job, new.condition) or not hasEnded(job) or readField(DATA, new.id) ~= new.before then return 0 end
allowWhenFull()
write(DATA, new.id, new.data)
write(RESULTS, new.id, false)
job.size, job.version = #new.data, new.version ~= 0 and (new.version or job.version) or nil
job.attempt, job.crashes, job.error, job.cancelling, job.closed = nil, nil, nil, nil, nil
schedule(job, now)
commit()
return 1

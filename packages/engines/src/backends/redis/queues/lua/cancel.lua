-- Cancels jobs, and returns their number. Input: `ids`, and optionally a `condition`. With `isQueuedOnly`, running jobs
-- are skipped. With a `result`, only jobs that were never claimed are cancelled, and they store that result.
--
-- Needs the library, condition.lua.

allowWhenFull()
local count = 0
for _, job in ipairs(load(input.ids)) do
  if meets(job, input.condition) and not hasEnded(job) and not (input.result and job.started)
      and not (input.isQueuedOnly and job.stage == 'running') then
    count = count + 1
    if input.result then write(RESULTS, idOf(job.ref), input.result) end
    if job.stage == 'running' then job.cancelling, changed[job] = true, true
    else finish(job, 'cancelled', false, input.result and 'cancelled') end
  end
end
commit()
return count

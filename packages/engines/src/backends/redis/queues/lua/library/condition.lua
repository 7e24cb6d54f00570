-- Checks a `JobCondition`. `meets` is false for a missing job.
--
-- Needs the library.

local function stateOf(job)
  if job.stage == 'running' or hasEnded(job) then return job.stage end
  return job.stage == 'delayed' and job.due > now and 'delayed' or 'waiting'
end

local function meets(job, condition)
  if not job or not condition then return job end
  if job.added > (condition.addedUntilMs or math.huge) then return false end
  if hasEnded(job) and job.due > (condition.finishedUntilMs or math.huge) then return false end
  for _, state in ipairs(condition.states) do
    if state == stateOf(job) then return true end
  end
  return false
end

-- Makes dead letters wait again, and returns their number. Input: either `ids` with an optional `condition`, or a
-- `limit` for how many of the oldest to take.
--
-- Needs the library, condition.lua.

allowWhenFull()
local jobs = {}
for _, job in ipairs(input.ids and load(input.ids) or firstUpTo('dead', '+inf', input.limit)) do
  if meets(job, input.condition) and job.stage == 'dead' then jobs[#jobs + 1] = job end
end
table.sort(jobs, function(a, b) return seqOf(a) < seqOf(b) end)
for _, job in ipairs(jobs) do
  job.attempt, job.crashes = nil, nil
  schedule(job, now)
end
commit()
return #jobs

-- Appends records to the outputs of jobs. Input: a list of `OutputWrite`. Returns whether each was accepted.
--
-- Needs the library, input-jobs.lua, and from TypeScript: OUTPUTS.

allowWhenFull()
local accepted = {}
for i, job in ipairs(jobs) do
  local new = input[i]
  accepted[i] = job and job.stage == 'running' and job.claim == new.claimId and new.position <= (job.output or 0)
  if accepted[i] and new.position == (job.output or 0) then
    write(LISTS, recordField(new.id, 'output', new.position), textOf(new.record))
    job.output, changed[job] = new.position + 1, true
    dropRecords(job, 'output', new.dropBefore or 0)
  end
end
flush()
announce(ARGV[1] .. OUTPUTS)
return cjson.encode(accepted)

-- Posts messages to the inboxes of jobs. Input: a list of `InboxWrite`. Returns an `InboxResult` for each. It runs even
-- if the server is out of memory, because workflow runs need their messages to finish.
--
-- Needs the library, input-jobs.lua, condition.lua.

local function resultOf(job, signals)
  if not job then return 'ended' end
  local hasEnded = job.stage == 'completed' or job.stage == 'cancelled' or (signals and job.closed)
  if hasEnded and not (signals and signals.isLate) then return 'ended' end
  if signals and (job.signals or 0) + signals.count > signals.countMax then return 'full' end
  if signals and (job.signalBytes or 0) + signals.sizeBytes > signals.sizeMaxBytes then return 'full' end
  return job.stage == 'dead' and 'stuck' or 'stored'
end

allowWhenFull()
local results = {}
for i, job in ipairs(jobs) do
  local new = input[i]
  results[i] = resultOf(meets(job, new.condition) and job, new.signals)
  if results[i] == 'stored' or results[i] == 'stuck' then
    write(LISTS, recordField(new.id, 'inbox', job.inbox or 0), textOf(new.record))
    job.inbox, changed[job] = (job.inbox or 0) + 1, true
    if new.signals then
      job.signals = (job.signals or 0) + new.signals.count
      job.signalBytes = (job.signalBytes or 0) + new.signals.sizeBytes
    end
    if job.stage == 'delayed' and (new.isUrgent or job.started) then schedule(job, now) end
  end
end
commit()
return cjson.encode(results)

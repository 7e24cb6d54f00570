-- Appends records to the journals of jobs. Input: a list of `JournalWrite`. Returns for each write the length of its
-- job's inbox, or -1 if the write is refused.
--
-- Needs the library, input-jobs.lua.

allowWhenFull()
local lengths = {}
for i, job in ipairs(jobs) do
  local new = input[i]
  local isHeld = job and job.stage == 'running' and job.claim == new.claimId and not job.cancelling
  local follows = isHeld and new.position <= (job.journal or 0)
  if follows and new.lastRead then
    follows = readField(LISTS, recordField(new.id, 'inbox', new.lastRead.position)) == new.lastRead.record
  end
  if follows and new.position == (job.journal or 0) then
    write(LISTS, recordField(new.id, 'journal', new.position), textOf(new.record))
    job.journal, job.crashes, changed[job] = new.position + 1, nil, true
    if new.closesInbox then job.closed = true end
  end
  lengths[i] = follows and (job.inbox or 0) or -1
end
flush()
return cjson.encode(lengths)

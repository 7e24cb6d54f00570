-- Changes waiting or delayed jobs, and returns their number. Input: `ids`, and optionally a `priority` and a `due`
-- time.
--
-- Needs the library.

local function setPriority(job, priority)
  local former, isInLine = job.priority or 0, job.turn == 'line'
  if isInLine then writeLine(job, false) end
  job.priority, changed[job] = priority, true
  if isInLine then writeLine(job, true) end
  if job.stage == 'ready' or job.stage == 'suspect' or job.stage == 'versioned' then
    offer(job, redis.call('zscore', STAGE[job.stage], job.ref) + former * PRIORITY_WEIGHT)
  end
end

allowWhenFull()
local count, due = 0, input.due and math.max(now + input.due.delayMs, input.due.runAtMs or 0)
for _, job in ipairs(load(input.ids)) do
  if job and job.stage ~= 'running' and not hasEnded(job) then
    count = count + 1
    if input.priority then setPriority(job, input.priority) end
    if due and due > now and job.key and job.limit > 1 then setKeyState(job, nil) end
    if due and math.max(due, job.due) > now then schedule(job, due) end
  end
end
commit()
return count

-- Ends expired claims, promotes delayed jobs and deletes old jobs. Input: a `QueueRetention`. Returns `hasMore`,
-- whether old jobs remain, and `exists`, whether the queue still does.
--
-- Needs the library, deletion.lua, and from TypeScript: MAINTAIN_MAX.

allowWhenFull()
for _, job in ipairs(firstUpTo('running', now, MAINTAIN_MAX)) do
  job.crashes = (job.crashes or 0) + 1
  if job.cancelling then finish(job, 'cancelled') else schedule(job, now, seqOf(job)) end
end
for _, job in ipairs(firstUpTo('delayed', now, MAINTAIN_MAX)) do schedule(job, job.due) end
assignSlots()
flush()
local function deleteOld(stage, keepMs, keepMax, keepsIds)
  local old = redis.call('zcount', STAGE[stage], '-inf', now - keepMs)
  local excess = keepMax and redis.call('zcard', STAGE[stage]) - keepMax or 0
  return deleteOldest(stage, math.min(math.max(old, excess), MAINTAIN_MAX), keepsIds)
end
local most = math.max(
  deleteOld('expired', input.keepIdsMs or input.keepMs),
  deleteOld('completed', input.keepMs, input.keepMax, input.keepIdsMs),
  deleteOld('cancelled', input.keepMs, input.keepCancelledMax or input.keepMax),
  deleteOld('dead', input.keepDeadMs, input.keepDeadMax))
commitAndDeleteIfUnused()
return cjson.encode({hasMore = most == MAINTAIN_MAX or recordsLeft <= 0, exists = redis.call('exists', META) == 1})

-- Needs the library.

-- Returns whether the job is running under `claim`, which is a renewal or a settlement. If `claim.follows` is set, the
-- job's journal must also have at least `follows.journal` records, and its inbox at most `follows.inbox`. On success,
-- it copies the claim's `progress` and `options` to the job.
local function fence(job, claim)
  if not job or job.stage ~= 'running' or job.claim ~= claim.claimId then return false end
  local follows = claim.follows
  if follows and ((job.journal or 0) < follows.journal or (job.inbox or 0) > (follows.inbox or math.huge)) then
    return false
  end
  if claim.progress then job.progress = claim.progress end
  if claim.options then job.options = claim.options end
  return true
end

local function renew(job, ttl)
  job.due = now + ttl
  enterStage('running', job.ref, job.due)
  changed[job] = true
end

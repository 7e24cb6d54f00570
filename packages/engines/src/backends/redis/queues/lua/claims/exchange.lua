-- Ends claims and makes a new one. Input: the `ids` of the settled jobs, their `settlements`, and optionally a `claim`.
-- A settlement that is false equals the one before it. `endings` is the text to publish if all settlements are applied.
--
-- Returns `rejected`, `hasKeptNone`, `dueInMs`, `jobs` and `waits`. `jobs` has three entries for each job: its id, its
-- payload, and its other fields, or false if those have their defaults. `waits` has pairs of a position in `jobs` and a
-- `waitedMs`, which applies to the jobs from that position up to the next pair's.
--
-- Needs the library, fence.lua, and from TypeScript: CLAIM_MAX_BYTES, ID_DIGITS, LAST_MAX_BYTES.

local function restart(job, new)
  write(DATA, idOf(job.ref), new.data)
  job.size, job.closed = #new.data, nil
  job.signals = math.max(0, (job.signals or 0) - new.signals.count)
  job.signalBytes = math.max(0, (job.signalBytes or 0) - new.signals.sizeBytes)
  dropRecords(job, 'journal', new.journalFrom)
  dropRecords(job, 'inbox', new.inboxFrom)
end

local function settle(job, outcome)
  local kind = outcome.kind
  if kind == 'release' then job.attempt = job.attempt - 1 end
  if outcome.error then job.error = outcome.error end
  if outcome.result then write(RESULTS, idOf(job.ref), textOf(outcome.result)) end
  if kind == 'complete' then
    return finish(job, outcome.ending and 'cancelled' or 'completed', false, outcome.ending)
  end
  if outcome.restart then restart(job, outcome.restart) end
  if outcome.record and (job.journal or 0) == outcome.follows.journal then
    write(LISTS, recordField(idOf(job.ref), 'journal', outcome.follows.journal), outcome.record)
    job.journal, job.crashes = outcome.follows.journal + 1, nil
  end
  if outcome.inboxSeen and (job.inbox or 0) > outcome.inboxSeen then outcome.delayMs = 0 end
  if job.cancelling then return finish(job, 'cancelled') end
  if kind == 'fail' then return finish(job, 'dead', outcome.keepsSlot and job.limit == 1) end
  job.version = outcome.version or job.version
  local yieldsSlot = kind == 'retry' or (outcome.yieldsSlot and outcome.delayMs > 0)
  if yieldsSlot and job.key and job.limit > 1 then setKeyState(job, nil) end
  schedule(job, now + outcome.delayMs, kind == 'release' and outcome.delayMs == 0 and seqOf(job))
  if outcome.dedupeKey and job.attempt == 0 and redis.call('hsetnx', DEDUPE, outcome.dedupeKey, idOf(job.ref)) == 1 then
    job.dedupe = outcome.dedupeKey
  end
end

-- Whether a settlement deletes its job. A job with a result, or with entries in other keys, is left to `maintain`.
local function discards(job, outcome)
  return outcome.isDiscarded and not (outcome.result or outcome.ending or job.key or job.named or job.terms
    or job.journal or job.inbox or job.output)
end

local function reclaim(claim)
  local text, ids, jobs =
    (isMarked or format == '2') and redis.call('hget', CLAIMS, claim.claimId .. '/ids') or '', {}, {}
  for at = 1, #text, ID_DIGITS do ids[#ids + 1] = sub(text, at, at + ID_DIGITS - 1) end
  for _, job in ipairs(load(ids)) do
    -- `ids` has a job twice if it was released and claimed again under this claim id. `renew` adds the job to
    -- `changed`, so its second occurrence is skipped.
    if fence(job, claim) and not changed[job] then
      renew(job, claim.ttlMs)
      jobs[#jobs + 1] = job
    end
  end
  table.sort(jobs, function(a, b) return seqOf(a) < seqOf(b) end)
  return jobs
end

-- Records in the hash CLAIMS that the jobs `ids` run under `claimId`, so that a retry of the claim request can find
-- them. It appends to any jobs already recorded, because the original request may arrive after its retry.
local function recordClaim(claimId, ids)
  markFormat()
  local hadJobs = redis.call('hincrby', CLAIMS, claimId, #ids) > #ids
  local earlier = hadJobs and redis.call('hget', CLAIMS, claimId .. '/ids') or ''
  redis.call('hset', CLAIMS, claimId .. '/ids', earlier .. table.concat(ids))
end

-- Returns the first jobs of `stage`, which is ready or suspect, that have either no version or one of `versions`.
local function claimable(stage, versions, limit)
  local jobs = firstUpTo(stage, '+inf', limit)
  if not versions then return jobs end
  local scores = {}
  for _, job in ipairs(jobs) do scores[job] = tonumber(redis.call('zscore', STAGE[stage], job.ref)) end
  for _, version in ipairs(versions) do
    local prefix = string.sub(stage, 1, 1) .. version
    local members = firstIn(OFFERS, prefix, limit)
    for i, job in ipairs(load(map(members, function(member) return string.sub(member, -24) end))) do
      if job then
        local place = tonumber(string.sub(members[i], #prefix + 4, #prefix + 3 + SEQ_DIGITS), 16)
        jobs[#jobs + 1], scores[job] = job, place - (job.priority or 0) * PRIORITY_WEIGHT
      else write(OFFERS, members[i], false) end
    end
  end
  table.sort(jobs, function(a, b) return scores[a] < scores[b] end)
  return {unpack(jobs, 1, math.min(#jobs, limit))}
end

-- For how many milliseconds each job had been due when `claimNext` claimed it, by the job's index in the result.
local waited = {}

local function claimNext(claim)
  local limit = claim.limit
  if claim.runningMax then limit = math.min(limit, claim.runningMax - redis.call('zcard', STAGE.running)) end
  if limit <= 0 then return {} end
  local suspect = claim.acceptsSuspect and claimable('suspect', claim.versions, 1)[1]
  local found = claimable('ready', claim.versions, suspect and limit - 1 or limit)
  if suspect then table.insert(found, 1, suspect) end
  local jobs, size = {}, 0
  for i = 1, #found do
    local job = found[i]
    size = size + job.size + #(job.options or '')
    if i > 1 and size > CLAIM_MAX_BYTES then break end
    freeDedupeKey(job)
    waited[i] = now - job.due
    job.attempt, job.claim, job.started, job.due = (job.attempt or 0) + 1, claim.claimId, now, now + claim.ttlMs
    move(job, 'running', job.due)
    jobs[i] = job
  end
  if #found < limit and #jobs == #found and not FORWARDS then
    redis.call('del', tokenKey(''), unpack(map(claim.versions or {}, tokenKey)))
  elseif claim.hasWaited then
    -- A waiting claim may have consumed the token that wakes other waiting claims. Setting these flags makes `commit`
    -- add a new token if claimable jobs remain.
    hadNoneReady = true
    for _, version in ipairs(claim.versions or {}) do hadNoOffer['r' .. version] = true end
  end
  return jobs
end

local function endOf(job, list)
  local length = job[list] or 0
  local last = length > 0 and readField(LISTS, recordField(idOf(job.ref), list, length - 1))
  return {length = length, last = last and #last <= LAST_MAX_BYTES and last or nil}
end

allowWhenFull()
local rejected, claimed, claim, settlement = {}, {}, input.claim, nil
local waits, lastWaited = {}, nil
local settled, discarded = load(input.ids), {}
for i = 1, #settled do
  local job = settled[i]
  settlement = input.settlements[i] or settlement
  local id = input.ids[i]
  if not fence(job, settlement) then rejected[#rejected + 1] = id
  elseif discards(job, settlement) then
    leaveClaim(job)
    leaveStage('running', job.ref)
    discarded[#discarded + 1], loaded[id], job.stage, hasFinished = id, nil, nil, true
  else settle(job, settlement) end
end
deleteFields(JOBS, discarded)
deleteFields(DATA, discarded)
local endings = not rejected[1] and input.endings
if claim then
  assignSlots()
  local jobs = claim.isRepeat and reclaim(claim) or {}
  local isNew = #jobs == 0 and not paused
  if isNew then jobs = claimNext(claim) end
  local ids = map(jobs, function(job) return idOf(job.ref) end)
  if isNew and ids[1] then recordClaim(claim.claimId, ids) end
  local payloads, length = readFields(DATA, ids), 0
  for i = 1, #jobs do
    local job, data = jobs[i], payloads[i]
    if data then
      local lists =
        claim.keyQueue and (job.journal or job.inbox) and {journal = endOf(job, 'journal'), inbox = endOf(job, 'inbox')}
      local isUnusual = job.options or job.key or job.crashes or job.attempt > 1 or lists
      claimed[length + 1] = ids[i]
      claimed[length + 2] = attach(data)
      claimed[length + 3] = isUnusual
        and {options = job.options, key = job.key, attempt = job.attempt, crashes = job.crashes, lists = lists} or false
      if waited[i] ~= lastWaited then
        lastWaited = waited[i]
        waits[#waits + 1] = length
        waits[#waits + 1] = lastWaited
      end
      length = length + 3
    else
      job.error = '"Redis has evicted the payload of this job"'
      finish(job, 'dead')
      endings = false
    end
  end
end
commit(endings)
local due = math.min(firstScore('delayed') or math.huge, firstScore('running') or math.huge)
local response = {
  jobs = claimed[1] and claimed,
  waits = waits[1] and waits,
  rejected = rejected[1] and rejected,
  -- Without running or delayed jobs the queue may be unused, and only `maintain` deletes its remaining keys.
  hasKeptNone = discarded[1] and #discarded == #settled and due < math.huge or nil,
  dueInMs = due < math.huge and math.max(0, due - now) or nil,
}
if claim and claim.hasWaited then
  response.now, response.isDrained = now, not claimed[1] and not claimable('suspect', claim.versions, 1)[1]
end
return reply(response)

-- Moves jobs between stages, and assigns the slots of keys.
--
-- Assigning nil to an absent field makes Lua rebuild the table, so the common transitions test for the field first.
--
-- Needs storage.lua, announce.lua, wake-tokens.lua, and from TypeScript: ENDINGS, PRIORITY_MAX, SEQ_DIGITS, SEQ_FORMAT,
-- SUSPECT_CRASHES.

-- A claimable job's score is `position - priority * PRIORITY_WEIGHT`, so a priority outweighs any difference of
-- positions.
local PRIORITY_WEIGHT = 2 ^ 40

-- `touched` lists the job keys whose slots `assignSlots` must reassign. `slotChanges` maps each of them to the change
-- in its number of used slots.
local touched, slotChanges = {}, {}
-- `commit` decides from these whether to wake idle workers. `wakes` forces a wake-up. `hadNoneReady` is true if `ready`
-- was empty before this script added to it. `earliest` is the earliest due time of the jobs that it has delayed.
local wakes, hadNoneReady, earliest = false, nil, nil
local hasFinished = false
-- For each job version, whether it had no claimable job before this script added one. `commit` then wakes the workers
-- of that version. The table is indexed by the version's prefix in the sorted set OFFERS.
local hadNoOffer = {}

local function nextPosition()
  position = position + 1
  write(META, 'position', position)
  return position
end

local function termKey(job, term) return string.format('%s/%014x%s', term, job.added, job.ref) end

-- `setTerms` and `setPhase` update a job's entries in the search index. Passing nil removes them.
local function setTerms(job, terms)
  for term in string.gmatch(terms or job.terms, '%S+') do write(TERMS, termKey(job, term), terms and '0' or false) end
  job.terms = terms
end

local function setPhase(job, phase)
  if job.phase then write(TERMS, termKey(job, '#' .. job.phase), false) end
  if phase then write(TERMS, termKey(job, '#' .. phase), '0') end
  job.phase = phase
end

local function dropRecords(job, list, before)
  local id, first = idOf(job.ref), job[list .. 'From'] or 0
  for position = first, before - 1 do write(LISTS, recordField(id, list, position), false) end
  if before > first then job[list .. 'From'] = before end
end

-- `lineOf` returns the prefix of a key's members in LINES. It is cached, because converting a number to text is slow.
local lines = {}
local function lineOf(key)
  lines[key] = lines[key] or #key .. ':' .. key
  return lines[key]
end

local function listAsDead(job, isDead) write(LINES, '?' .. lineOf(job.key) .. job.ref, isDead and '0') end

local function move(job, stage, score)
  if job.key and (stage == 'dead' or job.stage == 'dead') then listAsDead(job, stage == 'dead') end
  if job.stage == 'running' then leaveClaim(job) end
  if job.offer then write(OFFERS, job.offer, false); job.offer = nil end
  if job.stage and job.stage ~= stage then leaveStage(job.stage, job.ref) end
  enterStage(stage, job.ref, score)
  job.stage = stage
  changed[job] = true
end

local function setListed(job, isListed)
  write(LINES, '!' .. lineOf(job.key) .. job.ref, isListed and '0')
  job.listed, changed[job] = isListed or nil, true
end

local function orderOf(job)
  return string.format('%03x', PRIORITY_MAX - (job.limit > 1 and job.priority or 0)) .. job.ref
end

-- Adds a job to the line of its key, or removes it.
local function writeLine(job, isInLine)
  write(LINES, lineOf(job.key) .. job.ref .. job.limit, isInLine and '0')
  if job.limit > 1 then write(RANKS, lineOf(job.key) .. orderOf(job), isInLine and '0') end
end

local function setKeyState(job, state)
  if job.turn == state then return end
  if not slotChanges[job.key] then touched[#touched + 1] = job.key end
  slotChanges[job.key] = (slotChanges[job.key] or 0) - (job.turn == 'slot' and 1 or 0)
  if state == 'line' or job.turn == 'line' then writeLine(job, state == 'line') end
  job.turn = state
end

local function firstIn(index, prefix, count)
  return redis.call('zrangebylex', index, '[' .. prefix, '(' .. prefix .. 'g', 'limit', '0', count)
end

-- Makes a job claimable. Among jobs of equal priority, the one with the lowest `place` is claimed first.
local function offer(job, place)
  local isSuspect, priority = (job.crashes or 0) >= SUSPECT_CRASHES, job.priority or 0
  move(job, job.version and 'versioned' or isSuspect and 'suspect' or 'ready', place - priority * PRIORITY_WEIGHT)
  if job.version then
    local prefix = (isSuspect and 's' or 'r') .. job.version
    if hadNoOffer[prefix] == nil then hadNoOffer[prefix] = not firstIn(OFFERS, prefix, 1)[1] end
    job.offer = prefix .. string.format('%03x' .. SEQ_FORMAT, PRIORITY_MAX - priority, place) .. job.ref
    write(OFFERS, job.offer, '0')
  elseif isSuspect then wakes = true
  elseif hadNoneReady == nil then hadNoneReady = redis.call('exists', STAGE.ready) == 0 end
end

-- Moves an unfinished job to the stage in which it waits: `delayed` until `due`, `blocked` while it needs a slot of its
-- key, or else a claimable stage. A claimable job gets the sort position `place`, by default behind all others of its
-- priority.
local function schedule(job, due, place)
  job.due = due
  if job.terms and job.phase ~= 'open' then setPhase(job, 'open') end
  if job.key and not job.listed then setListed(job, true) end
  local needsSlot = job.key and job.turn ~= 'slot'
  if needsSlot then setKeyState(job, (due <= now or job.limit == 1) and 'line' or nil) end
  if due > now then
    earliest = math.min(earliest or due, due)
    return move(job, 'delayed', due)
  end
  if needsSlot then return move(job, 'blocked', '0') end
  offer(job, place or nextPosition())
end

local function freeDedupeKey(job)
  if not job.dedupe then return end
  write(DEDUPE, job.dedupe, false)
  job.dedupe = nil
end

local function finish(job, stage, keepsSlot, ending)
  if job.terms then setPhase(job, stage == 'cancelled' and (ending or 'terminated') or stage) end
  if job.listed then setListed(job, false) end
  job.due, hasFinished = now, true
  move(job, stage, now)
  job.claim = nil
  freeDedupeKey(job)
  if not keepsSlot then setKeyState(job, nil) end
end

local function idInLine(line, member) return string.sub(member, #line + SEQ_DIGITS + 1, #line + SEQ_DIGITS + 24) end

-- Returns the most urgent jobs that wait for a slot of an unordered key, sorted by priority. `line` is the key's prefix
-- from `lineOf`. It reads `count` members from the priority index RANKS, and as many from LINES, because RANKS may be
-- incomplete. It removes stale members from both.
local function mostUrgent(line, count)
  local jobs, isListed, isStale = {}, {}, false
  local function consider(index, members, ids)
    for i, job in ipairs(load(ids)) do
      if not job or job.turn ~= 'line' or (index == RANKS and members[i] ~= line .. orderOf(job)) then
        isStale = true
        redis.call('zrem', index, members[i])
      elseif not isListed[job] then jobs[#jobs + 1], isListed[job] = job, orderOf(job) end
    end
  end
  local oldest, ranked = firstIn(LINES, line, count), firstIn(RANKS, line, count)
  consider(LINES, oldest, map(oldest, function(member) return idInLine(line, member) end))
  consider(RANKS, ranked, map(ranked, function(member) return string.sub(member, -24) end))
  if isStale then return mostUrgent(line, count) end
  table.sort(jobs, function(a, b) return isListed[a] < isListed[b] end)
  return jobs
end

-- Gives the free slots of each key in `touched` to the jobs that are next in its line. Those jobs become claimable if
-- they are due.
local function assignSlots()
  flushWrites()
  if #touched == 0 then return end
  local ids = {}
  for i, stored in ipairs(readFields(SLOTS, touched)) do
    local key = touched[i]
    local line, used = lineOf(key), math.max(0, (tonumber(stored) or 0) + slotChanges[key])
    local head = firstIn(LINES, line, '1')[1]
    local limit = head and tonumber(string.sub(head, #line + SEQ_DIGITS + 25)) or 0
    if limit == 1 and used == 0 then
      used, ids[#ids + 1] = 1, idInLine(line, head)
      write(LINES, head, false)
    elseif limit > used then
      for _, job in ipairs(mostUrgent(line, limit - used)) do
        if used >= math.min(limit, job.limit) then break end
        used, ids[#ids + 1] = used + 1, idOf(job.ref)
        writeLine(job, false)
      end
    end
    if used ~= (tonumber(stored) or 0) then write(SLOTS, key, used > 0 and used) end
  end
  touched, slotChanges = {}, {}
  for _, job in ipairs(load(ids)) do
    if job then
      job.turn = 'slot'
      schedule(job, job.due)
    end
  end
  flushWrites()
end

-- Finishes a script that changes jobs: assigns slots, sends the buffered writes, and wakes workers that may be idle.
-- Most changes wake nobody, because busy workers claim again by themselves. If jobs have finished, it announces that
-- too, with the optional text `endings`.
local function commit(endings)
  assignSlots()
  flush()
  local hasNewVersion = false
  for prefix, hadNone in pairs(hadNoOffer) do
    if hadNone and firstIn(OFFERS, prefix, 1)[1] then
      hasNewVersion = true
      addToken(sub(prefix, 2))
    end
  end
  wakes = wakes or (hadNoneReady and redis.call('exists', STAGE.ready) == 1)
    or (earliest and earliest == firstScore('delayed'))
  if wakes then addToken('') end
  if wakes or hasNewVersion then announce(ARGV[1]) end
  if hasFinished then announce(ARGV[1] .. ENDINGS, endings) end
end

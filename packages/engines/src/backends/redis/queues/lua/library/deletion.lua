-- Deletes finished jobs, and the keys of a queue that is no longer used.
--
-- Needs the library, and from TypeScript: DELETED_RECORDS_MAX.

local LIST_NAMES = {'journal', 'inbox', 'output'}

-- Returns whether any job may have a journal, inbox or output. Checking LISTS is not enough, because a shard splits
-- that hash into keys with other names. So it also checks the search index TERMS, which has every job with such a list.
local function hasLists() return redis.call('exists', LISTS, TERMS) > 0 end

-- Deletes jobs of a stage, and returns their number. With `keepsIds`, a job with a chosen id moves to `expired`
-- instead. The script must call `commit` afterwards.
local function delete(stage, refs, keepsIds)
  local ids, gone, records = map(refs, idOf), {}, {}
  callInParts('zrem', STAGE[stage], refs)
  local jobs = (keepsIds or stage == 'dead' or hasLists()) and load(ids) or {}
  for i, id in ipairs(ids) do
    local job = jobs[i]
    loaded[id] = nil
    if job then
      for _, list in ipairs(LIST_NAMES) do
        for position = job[list .. 'From'] or 0, (job[list] or 0) - 1 do
          records[#records + 1] = recordField(id, list, position)
        end
      end
      if job.terms then
        setPhase(job, nil)
        setTerms(job, nil)
      end
      setKeyState(job, nil)
      if job.key and stage == 'dead' then listAsDead(job, false) end
    end
    if job and job.named and keepsIds then
      move({ref = job.ref, added = job.added, due = job.due, size = 0, fingerprint = job.fingerprint}, 'expired',
        job.due)
    else gone[#gone + 1] = id end
  end
  deleteFields(LISTS, records)
  deleteFields(JOBS, gone)
  deleteFields(DATA, ids)
  deleteFields(RESULTS, ids)
  return #ids
end

-- How many more journal, inbox and output records this script may delete. Once the budget is used up, `withinBudget`
-- selects no further job.
local recordsLeft = DELETED_RECORDS_MAX

local function withinBudget(refs)
  if not hasLists() then return refs end
  local taken = {}
  for _, ref in ipairs(refs) do
    if recordsLeft <= 0 then break end
    local job = load({idOf(ref)})[1] or {}
    for _, list in ipairs(LIST_NAMES) do recordsLeft = recordsLeft - (job[list] or 0) + (job[list .. 'From'] or 0) end
    taken[#taken + 1] = ref
  end
  return taken
end

local function deleteOldest(stage, limit, keepsIds)
  return limit > 0 and delete(stage, withinBudget(redis.call('zrange', STAGE[stage], 0, limit - 1)), keepsIds) or 0
end

local function create()
  markFormat()
  write(META, 'listed', '2')
end

local function commitAndDeleteIfUnused()
  commit()
  local stages = {}
  for _, key in pairs(STAGE) do stages[#stages + 1] = key end
  if paused or redis.call('exists', unpack(FORWARDS and stages or {JOBS})) > 0 then return end
  deleteKeys(tokenKey(''), unpack(stages))
end

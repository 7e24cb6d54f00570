-- The keys of a queue, which are part of the stored format. See also `layout.ts`.
--
-- Needs meta.lua.

-- Hashes.
--
-- - `meta`: the `format`, the last `position` issued, and `paused`. It exists while the queue has jobs or is paused.
--   `listed` is 1 once `lines` lists all unfinished jobs with a key, and 2 once it also lists the dead letters. Until
--   then, `listing` is the cursor of the scan that adds them.
-- - `jobs`, `data`, `results`: by job id, its `JobRecord`, its payload and its result.
-- - `dedupe`: by dedupe key, the id of the job that has not started yet.
-- - `slots`: by key, the number of slots in use.
-- - `lists`: by `<job id>/<journal, inbox or output>/<position>`, the records of workflows.
-- - `claims`: by claim id, the number of its jobs that are still running. By `<claim id>/ids`, the ids of all its jobs.
local JOBS, DATA, RESULTS, DEDUPE = START .. 'jobs', START .. 'data', START .. 'results', START .. 'dedupe'
local SLOTS, LISTS, CLAIMS = START .. 'slots', START .. 'lists', START .. 'claims'
local IS_HASH = {
  [META] = true, [JOBS] = true, [DATA] = true, [RESULTS] = true,
  [DEDUPE] = true, [SLOTS] = true, [LISTS] = true, [CLAIMS] = true,
}

-- Sorted sets that are searched by prefix.
--
-- - `lines`: the jobs that wait for a slot of their key, as `<length of key>:<key><ref><number of slots>`. It also
--   lists every unfinished job with a key, as `!<length of key>:<key><ref>`. Dead letters with a key have `?` in place
--   of `!`.
-- - `ranks`: the lines of unordered keys, sorted by priority, as `<length of key>:<key><rank of priority><ref>`.
--   Earlier releases do not update it, so a job in line may be missing from it, and a member may be stale.
-- - `offers`: the jobs of the stage `versioned`, as `<kind><version><rank of priority><position><ref>`. The kind is `s`
--   for a suspect, and otherwise `r`.
-- - `terms`: the index of the jobs that have terms, as `<term or #phase>/<time added><ref>`.
local LINES, RANKS, OFFERS, TERMS = START .. 'lines', START .. 'ranks', START .. 'offers', START .. 'terms'

-- Each job is in exactly one of these sorted sets.
--
-- - `ready`, `suspect`: it can be claimed. The score combines its priority and position.
-- - `versioned`: likewise, but it has a version. Claims find it through `offers`.
-- - `blocked`: it is due, but has no slot of its key.
-- - The others are scored by the job's `due`.
local STAGE = {
  ready = START .. 'ready',
  suspect = START .. 'suspect',
  versioned = START .. 'versioned',
  blocked = START .. 'blocked',
  delayed = START .. 'delayed',
  running = START .. 'running',
  completed = START .. 'completed',
  dead = START .. 'dead',
  cancelled = START .. 'cancelled',
  expired = START .. 'expired',
}

-- The keys that only a shard has.
--
-- - `forwards`: by identity, a forwarding record as JSON.
-- - `forward-checks`: the same identities, scored by the time at which to check that their job still exists.
local FORWARD_CHECKS = FORWARDS and START .. 'forward-checks'

-- Redis Cluster cannot migrate a key of more than 512 MB. So a shard divides each of these hashes into keys named
-- `<key>:<part>`, where the part is two digits of the job's id.
local IS_DIVIDED = FORWARDS and {[JOBS] = true, [DATA] = true, [RESULTS] = true, [LISTS] = true} or {}

-- Deletes the queue's hashes, its sorted sets other than the stages, and the keys that are passed as arguments.
local function deleteKeys(...)
  redis.call('unlink', META, JOBS, DATA, RESULTS, DEDUPE, SLOTS, LISTS, CLAIMS, LINES, RANKS, OFFERS, TERMS, ...)
end

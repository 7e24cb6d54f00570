/**
 * One script for each operation on a queue. Each returns a number or JSON text, and handles a bounded number of jobs.
 */
import type { FinishRange } from '../../../ports/queue-store.ts';
import { CLAIM_MAX_BYTES, DELETED_RECORDS_MAX, MAINTAIN_MAX } from '../../support/queue-limits.ts';
import { type Script, scriptOf } from '../client.ts';
import { MEETS } from './condition.ts';
import { ENCODE_JOB } from './job-record.ts';
import { PART_AT, SEQ_DIGITS, STAGES } from './layout.ts';
import { ANNOUNCE, DECLARED_KEYS, MARK_FORMAT, NAMED, PRIORITY_WEIGHT, queueScript, READ_META } from './library.ts';
import { WAKE_TOKENS } from './wake-tokens.ts';

const DELETION = `
local LIST_NAMES = {'journal', 'inbox', 'output'}

local function deleteFields(hash, fields)
  for key, own in pairs(byKey(hash, fields)) do callInParts('hdel', key, own) end
end

-- The lists of a shard are in other keys, but their jobs all have terms.
local function hasLists() return redis.call('exists', LISTS, TERMS) > 0 end

-- With keepsIds, a named job expires instead. The script must commit afterwards.
local function delete(stage, refs, keepsIds)
  local ids, gone, records = map(refs, idOf), {}, {}
  callInParts('zrem', STAGE[stage], refs)
  local jobs = (keepsIds or stage == 'dead' or hasLists()) and load(ids) or {}
  for i, id in ipairs(ids) do
    local job = jobs[i]
    loaded[id] = nil
    if job then
      for _, list in ipairs(LIST_NAMES) do
        for position = job[list .. 'From'] or 0, (job[list] or 0) - 1 do records[#records + 1] = recordField(id, list, position) end
      end
      if job.terms then
        setPhase(job, nil)
        setTerms(job, nil)
      end
      setTurn(job, nil)
      if job.key and stage == 'dead' then listAsDead(job, false) end
    end
    if job and job.named and keepsIds then
      move({ref = job.ref, added = job.added, due = job.due, size = 0, fingerprint = job.fingerprint}, 'expired', job.due)
    else gone[#gone + 1] = id end
  end
  deleteFields(LISTS, records)
  deleteFields(JOBS, gone)
  deleteFields(DATA, ids)
  deleteFields(RESULTS, ids)
  return #ids
end

-- The script stops deleting jobs once they have had this many records.
local recordsLeft = ${DELETED_RECORDS_MAX}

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
  local stages = {${STAGES.map((stage) => `STAGE.${stage}`)}}
  if paused or redis.call('exists', unpack(FORWARDS and stages or {JOBS})) > 0 then return end
  redis.call('unlink', META, tokenKey(''), ${NAMED.join().toUpperCase()}, unpack(stages))
end
`;

export interface AddReply {
  readonly isNew: boolean;
  readonly twins?: Readonly<Record<string, string | false>>;
  readonly isStopping?: true;
  readonly used?: Readonly<Record<string, string>>;
}

/**
 * Input: the jobs. Returns whether the queue is new, and by their id the twins of the duplicates, or false for a named
 * job that exists. Returns only `isStopping` if a job has to replace one that is still running, and only `used` if ids
 * have other fingerprints. A job with `isProbe` is treated only as a duplicate, and never stored.
 */
export const ADD: Script = queueScript(`${DELETION}
local existing, twins, cancelled, used = load(map(input, function(new) return new.id end)), {}, {}, {}
for i, new in ipairs(input) do
  local identity = FORWARDS and not new.isProbe and (new.named and 'id ' .. new.id or new.dedupe and 'dedupe ' .. new.dedupe)
  if identity and redis.call('hexists', FORWARDS, identity) == 1 then return redis.error_reply('FORWARDED to another shard') end
  local job = new.replacesCancelled and existing[i]
  if job and job.stage == 'running' and job.cancelling then return cjson.encode({isStopping = true}) end
  if job and job.stage == 'cancelled' then cancelled[#cancelled + 1], existing[i] = job.ref, false end
  local stored = new.fingerprint and existing[i] and existing[i].fingerprint
  if stored and stored ~= new.fingerprint then used[new.id] = stored end
end
if next(used) then return cjson.encode({used = used}) end
if cancelled[1] then
  -- A full server must refuse this script, which it does only if the first write is not a deletion.
  redis.call('hset', META, 'position', position)
  delete('cancelled', cancelled)
end
for i, new in ipairs(input) do
  local data, due = textOf(new.data), math.max(now + (new.delay or 0), new.runAt or 0)
  local twinId = not existing[i] and new.dedupe and redis.call('hget', DEDUPE, new.dedupe)
  local twin = twinId and load({twinId})[1]
  if twin then
    twins[new.id] = twinId
    if new.replaces then
      write(DATA, twinId, data)
      twin.size, twin.options = #data, new.options
      local latest = new.waitMax and twin.added + new.waitMax or math.huge
      if latest <= now and twin.stage ~= 'delayed' then changed[twin] = true
      else schedule(twin, math.min(due, math.max(latest, now))) end
    end
  elseif existing[i] then
    if new.named then twins[new.id] = false end
  elseif not new.isProbe then
    local seq = nextPosition()
    local job = {ref = string.format('%0${SEQ_DIGITS}x', seq) .. new.id, added = now, size = #data,
      priority = new.priority, options = new.options, key = new.key, limit = new.limit, dedupe = new.dedupe,
      version = new.version, named = new.named, fingerprint = new.fingerprint}
    loaded[new.id] = job
    if new.terms then setTerms(job, new.terms) end
    write(DATA, new.id, data)
    if new.dedupe then write(DEDUPE, new.dedupe, new.id) end
    schedule(job, due, seq)
  end
end
if not format and position > 0 then create() end
commit()
return cjson.encode({isNew = not format, twins = next(twins) and twins})`);

/** Lua can pass about 8,000 arguments, and a job takes two of each command. */
export const PLAIN_JOBS_MAX = 1000;

/**
 * `ADD` for the commonest call: jobs without a key, a dedupe key, a delay or a priority, and only one for a shard.
 * Defining the library would take longer than its work. ARGV has the channel, the queue's name, and for each job its id,
 * its payload, and its options or an empty text. Returns 1 if the queue is new.
 */
export const ADD_PLAIN: Script = scriptOf(`
${DECLARED_KEYS}
local part = FORWARDS and ':' .. string.sub(ARGV[3], ${PART_AT + 1}, ${PART_AT + 2}) or ''
local JOBS, DATA, READY, CLAIMS = START .. 'jobs' .. part, START .. 'data' .. part, START .. 'ready', START .. 'claims'
${READ_META}
${MARK_FORMAT}
${ANNOUNCE}
${WAKE_TOKENS}
${ENCODE_JOB}
local time = redis.call('time')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local ids, records, payloads, members, length, text = {}, {}, {}, {}, 0, string.format
for i = 1, (#ARGV - 2) / 3 do ids[i] = ARGV[3 * i] end
local existing, job = redis.call('hmget', JOBS, unpack(ids)), {stage = 'ready', added = now, due = now}
position = tonumber(position) or 0
for i = 1, #ids do
  if not existing[i] then
    local id, data, options = ids[i], ARGV[3 * i + 1], ARGV[3 * i + 2]
    position, length = position + 1, length + 2
    job.ref, job.size, job.options = text('%0${SEQ_DIGITS}x%s', position, id), #data, options ~= '' and options or nil
    records[length - 1], payloads[length - 1], members[length - 1] = id, id, text('%d', position)
    records[length], payloads[length], members[length] = encodeJob(job), data, job.ref
  end
end
if length == 0 then return 0 end
markFormat()
redis.call('hset', JOBS, unpack(records))
redis.call('hset', DATA, unpack(payloads))
redis.call('hset', META, 'position', members[length - 1])
if redis.call('zadd', READY, unpack(members)) == redis.call('zcard', READY) then
  addToken('')
  announce(ARGV[1])
end
if format then return 0 end
redis.call('hset', META, 'listed', '2')
return 1`);

/** Input: the retention. Returns whether old jobs remain, and whether the queue exists. */
export const MAINTAIN: Script = queueScript(`${DELETION}
allowWhenFull()
for _, job in ipairs(firstUpTo('running', now, ${MAINTAIN_MAX})) do
  job.crashes = (job.crashes or 0) + 1
  if job.cancelling then finish(job, 'cancelled') else schedule(job, now, seqOf(job)) end
end
for _, job in ipairs(firstUpTo('delayed', now, ${MAINTAIN_MAX})) do schedule(job, job.due) end
assignSlots()
flush()
local function deleteOld(stage, keepMs, keepMax, keepsIds)
  local old = redis.call('zcount', STAGE[stage], '-inf', now - keepMs)
  local excess = keepMax and redis.call('zcard', STAGE[stage]) - keepMax or 0
  return deleteOldest(stage, math.min(math.max(old, excess), ${MAINTAIN_MAX}), keepsIds)
end
local most = math.max(
  deleteOld('expired', input.keepIdsMs or input.keepMs),
  deleteOld('completed', input.keepMs, input.keepMax, input.keepIdsMs),
  deleteOld('cancelled', input.keepMs, input.keepMax),
  deleteOld('dead', input.keepDeadMs, input.keepDeadMax))
commitAndDeleteIfUnused()
return cjson.encode({hasMore = most == ${MAINTAIN_MAX} or recordsLeft <= 0, exists = redis.call('exists', META) == 1})`);

/** Input: `state` and `limit`. */
export const PURGE: Script = queueScript(`${DELETION}
local count = deleteOldest(input.state, input.limit)
commitAndDeleteIfUnused()
return count`);

/** Input: `ids`, and optionally the only `state` to delete and a `condition`. */
export const DELETE: Script = queueScript(`${DELETION}${MEETS}
local count = 0
for _, job in ipairs(load(input.ids)) do
  if meets(job, input.condition) and hasEnded(job) and job.stage == (input.state or job.stage) then count = count + delete(job.stage, {job.ref}) end
end
commitAndDeleteIfUnused()
return count`);

/** Input: `ids`, and optionally a `priority` and when the jobs are `due`. */
export const UPDATE: Script = queueScript(`
local function setPriority(job, priority)
  local former, isInLine = job.priority or 0, job.turn == 'line'
  if isInLine then writeLine(job, false) end
  job.priority, changed[job] = priority, true
  if isInLine then writeLine(job, true) end
  if job.stage == 'ready' or job.stage == 'suspect' or job.stage == 'versioned' then
    offer(job, redis.call('zscore', STAGE[job.stage], job.ref) + former * ${PRIORITY_WEIGHT})
  end
end

allowWhenFull()
local count, due = 0, input.due and math.max(now + input.due.delayMs, input.due.runAtMs or 0)
for _, job in ipairs(load(input.ids)) do
  if job and job.stage ~= 'running' and not hasEnded(job) then
    count = count + 1
    if input.priority then setPriority(job, input.priority) end
    if due and due > now and job.key and job.limit > 1 then setTurn(job, nil) end
    if due and math.max(due, job.due) > now then schedule(job, due) end
  end
end
commit()
return count`);

/** Input: whether to pause. */
export const SET_PAUSED: Script = queueScript(`${DELETION}
allowWhenFull()
paused, wakes = input.isPaused, not input.isPaused
if not format then create() end
write(META, 'paused', paused and '1')
commitAndDeleteIfUnused()
return 0`);

/**
 * Input: `ids`, optionally a `condition`, and either `isQueuedOnly` or a `result`, with which only jobs that were never
 * claimed are cancelled.
 */
export const CANCEL: Script = queueScript(`${MEETS}
allowWhenFull()
local count = 0
for _, job in ipairs(load(input.ids)) do
  if meets(job, input.condition) and not hasEnded(job) and not (input.result and job.started) and not (input.isQueuedOnly and job.stage == 'running') then
    count = count + 1
    if input.result then write(RESULTS, idOf(job.ref), input.result) end
    if job.stage == 'running' then job.cancelling, changed[job] = true, true
    else finish(job, 'cancelled', false, input.result and 'cancelled') end
  end
end
commit()
return count`);

/** Input: `ids` and optionally a `condition`, or a `limit`. */
export const REDRIVE: Script = queueScript(`${MEETS}
allowWhenFull()
local jobs = {}
for _, job in ipairs(input.ids and load(input.ids) or firstUpTo('dead', '+inf', input.limit)) do
  if meets(job, input.condition) and job.stage == 'dead' then jobs[#jobs + 1] = job end
end
table.sort(jobs, function(a, b) return seqOf(a) < seqOf(b) end)
for _, job in ipairs(jobs) do
  job.attempt, job.crashes = nil, nil
  schedule(job, now)
end
commit()
return #jobs`);

const DESCRIBE = `
-- Also returns the size of the values.
local function describe(job)
  local id = idOf(job.ref)
  if input.valueMaxBytes and math.max(job.size, redis.call('hstrlen', keyOf(RESULTS, id), id)) > input.valueMaxBytes then
    return {job = job, data = 'null', isAbridged = true}, 0
  end
  local data, result = readField(DATA, id) or 'null', readField(RESULTS, id) or nil
  return {job = job, data = attach(data), result = attach(result)}, #data + #(result or '')
end
`;

/** Input: `ids` and `valueMaxBytes`. Returns `now` and `found`. */
export const GET: Script = queueScript(`${DESCRIBE}
local found = {}
for _, job in ipairs(load(input.ids)) do found[#found + 1] = job and job.stage ~= 'expired' and describe(job) or nil end
return reply({now = now, found = found[1] and found})`);

/** The bounds of `LIST`. They are text, because Lua would round a large number when it passes it on. */
export const scoresOf = ({ sinceMs, untilMs }: FinishRange = {}): Record<'since' | 'before', string | undefined> => ({
  since: sinceMs?.toString(),
  before: untilMs?.toString(),
});

/**
 * Input: the `stages` to read in turn, `isDue` to select a part of `delayed`, the scores `since` and `before`,
 * `isLatestFirst`, `limit`, `valueMaxBytes`, and the position `after` which to start. Returns `now`, `found` and the
 * position `next`.
 */
export const LIST: Script = queueScript(`${DESCRIBE}
-- The number of members up to a position, which need not exist any more.
local function rankOf(key, after, includes)
  local low, high = redis.call('zcount', key, '-inf', '(' .. after.score), redis.call('zcount', key, '-inf', after.score)
  while low < high do
    local middle = math.floor((low + high) / 2)
    local member = redis.call('zrange', key, middle, middle)[1]
    if seqOf({ref = member}) < seqOf(after) + (includes and 1 or 0) then low = middle + 1 else high = middle end
  end
  return low
end

local found, size, last, after = {}, 0, nil, input.after
for _, stage in ipairs(input.stages) do
  local key = STAGE[stage]
  local total = redis.call('zcard', key)
  local from, to = 0, total
  if stage == 'delayed' then
    local due = redis.call('zcount', key, '-inf', now)
    if input.isDue then to = due else from = due end
  end
  if input.since then from = redis.call('zcount', key, '-inf', '(' .. input.since) end
  if input.before then to = redis.call('zcount', key, '-inf', '(' .. input.before) end
  if after and input.isLatestFirst then to = math.min(to, rankOf(key, after, false))
  elseif after then from = math.max(from, rankOf(key, after, true)) end
  if input.isLatestFirst then from, to = total - to, total - from end
  after, to = nil, math.min(to, from + input.limit + 1 - #found)
  local page = from < to and redis.call(input.isLatestFirst and 'zrevrange' or 'zrange', key, from, to - 1, 'withscores') or {}
  for i = 1, #page, 2 do
    if #found == input.limit or size > ${CLAIM_MAX_BYTES} then return reply({now = now, found = found, next = last}) end
    local job = load({idOf(page[i])})[1]
    if job then
      local entry, valuesSize = describe(job)
      found[#found + 1], size = entry, size + valuesSize + #(job.options or '') + #(job.progress or '')
      last = stage .. ' ' .. page[i + 1] .. ' ' .. page[i]
    end
  end
end
return reply({now = now, found = found[1] and found})`);

/** Looks at the first job of each stage and priority. */
export const WAITING_MS: Script = queueScript(`
local since = math.min(now, firstScore('delayed') or now)
for _, stage in ipairs({'blocked', 'suspect', 'ready', 'versioned'}) do
  local from = '-inf'
  while true do
    local ref, score = unpack(redis.call('zrangebyscore', STAGE[stage], from, '+inf', 'withscores', 'limit', 0, 1))
    if not ref then break end
    local job = load({idOf(ref)})[1]
    if job then since = math.min(since, job.due) end
    from = (math.floor(score / ${PRIORITY_WEIGHT}) + 1) * ${PRIORITY_WEIGHT}
  end
end
return now - since`);

/** Takes logarithmic time. */
export const COUNTS: Script = queueScript(`
local function count(stage) return redis.call('zcard', STAGE[stage]) end
local due = redis.call('zcount', STAGE.delayed, '-inf', now)
return cjson.encode({
  waiting = count('ready') + count('suspect') + count('versioned') + count('blocked') + due, delayed = count('delayed') - due,
  running = count('running'), completed = count('completed'), dead = count('dead'), cancelled = count('cancelled'),
  isPaused = paused ~= false})`);

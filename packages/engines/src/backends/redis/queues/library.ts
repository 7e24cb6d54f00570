/**
 * The Lua that all queue scripts start with. ARGV has the wake-up channel, the queue's name, the input as JSON, and
 * its attachments.
 *
 * A call of `redis.call` costs more than the command itself. So writes are buffered, and `flush` sends one command for
 * each Redis key, whatever the number of jobs.
 */
import { PRIORITY_MAX, SUSPECT_CRASHES } from '../../../ports/queue-store.ts';
import { ENDED_STATES } from '../../support/queue-stages.ts';
import { type Script, scriptOf } from '../client.ts';
import { ATTACHMENTS } from './attachments.ts';
import { DECODE_JOB, ENCODE_JOB } from './job-record.ts';
import { DIVIDED_HASHES, FORMAT, HASHES, INDEXES, PART_AT, SEQ_DIGITS, STAGES } from './layout.ts';
import { WAKE_TOKENS } from './wake-tokens.ts';

/** A priority outweighs any difference of positions. */
export const PRIORITY_WEIGHT: number = 2 ** 40;
/** Lua can pass about 8,000 arguments. This is even, so that no pair is split. */
const ARGUMENTS_MAX = 4000;

/** Appended to the wake-up channel, it names the channel on which finished jobs are announced. */
export const ENDINGS = ':ended';
/** Appended to the wake-up channel, it names the channel on which new records of outputs are announced. */
export const OUTPUTS = ':emitted';

/** The keys besides `meta` and the stages. */
export const NAMED: readonly string[] = [...HASHES, ...INDEXES].filter((name) => name !== 'meta');

/** Reads the result of `queueKeys`. Only a shard has `FORWARDS`. */
export const DECLARED_KEYS = 'local META, START, FORWARDS = unpack(KEYS)';

/** Ends the script if the queue has shards, or if it does not know the queue's format. */
export const READ_META: string = `
local format, position, paused = unpack(redis.call('hmget', META, 'format', 'position', 'paused'))
if format and tonumber(format) > ${FORMAT} then
  local shards = redis.call('hget', META, 'shards')
  return redis.error_reply(shards and 'SHARDS ' .. shards or 'FORMAT this queue was written by a newer release of Quorate: upgrade this process')
end`;

/** Call it before a job is written. In format 1, `claims` was a sorted set, which only a running worker needs. */
export const MARK_FORMAT: string = `
local isMarked = format == '${FORMAT}'
local function markFormat()
  if isMarked then return end
  isMarked = true
  redis.call('hset', META, 'format', '${FORMAT}')
  if format ~= '2' then redis.call('unlink', CLAIMS) end
end`;

/**
 * A cluster sends a published message to every node, so a shard first tries the channel that is named after its `meta`
 * key. If this user may not publish, or the server has no sharded pub/sub, the call fails harmlessly.
 */
export const ANNOUNCE = `
local function announce(channel, detail)
  local message = detail and ARGV[2] .. '\\0' .. detail or ARGV[2]
  if FORWARDS and (tonumber(redis.pcall('spublish', META, channel .. '\\0' .. message)) or 0) > 0 then return end
  redis.pcall('publish', channel, message)
end`;

const STORAGE = `
${DECLARED_KEYS}
local ${NAMED.join().toUpperCase()} = ${NAMED.map((name) => `START .. '${name}'`)}
local STAGE = {${STAGES.map((stage) => `${stage} = START .. '${stage}'`)}}
local IS_HASH = {${HASHES.map((name) => `[${name.toUpperCase()}] = true`)}}
local FORWARD_CHECKS = FORWARDS and START .. 'forward-checks'
local IS_DIVIDED = FORWARDS and {${DIVIDED_HASHES.map((name) => `[${name.toUpperCase()}] = true`)}} or {}
local input = cjson.decode(ARGV[3])
local time = redis.call('time')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
${READ_META}
${MARK_FORMAT}
${ANNOUNCE}
${WAKE_TOKENS}
${ATTACHMENTS}
${ENCODE_JOB}
${DECODE_JOB}
position = tonumber(position) or 0

-- The jobs that were read, by id. Then the changed jobs, and the other buffered writes by Redis key.
local loaded, changed, writes = {}, {}, {}
-- By stage, the arguments of its next command. By claim id, the number of jobs that have stopped running.
local stageCommands, leftClaims = {}, {}

local sub = string.sub
local function idOf(ref) return sub(ref, ${SEQ_DIGITS + 1}) end
local function recordField(id, list, position) return id .. '/' .. list .. '/' .. position end
local function seqOf(job) return tonumber(string.sub(job.ref, 1, ${SEQ_DIGITS}), 16) end

local ENDED = {${ENDED_STATES.map((state) => `${state} = true`)}}
local function hasEnded(job) return ENDED[job.stage] end

-- Returns the key that has a field of a hash. The fields of a divided hash start with a job's id.
local function keyOf(hash, field)
  if not IS_DIVIDED[hash] then return hash end
  local key = hash .. ':' .. string.sub(field, ${PART_AT + 1}, ${PART_AT + 2})
  IS_HASH[key] = true
  return key
end

local function readField(hash, field) return redis.call('hget', keyOf(hash, field), field) end

-- Returns the fields of a hash, by their keys.
local function byKey(hash, fields)
  if not IS_DIVIDED[hash] then return {[hash] = fields} end
  local groups = {}
  for i = 1, #fields do
    local key = keyOf(hash, fields[i])
    local group = groups[key]
    if group then group[#group + 1] = fields[i] else groups[key] = {fields[i]} end
  end
  return groups
end

-- Sets a field of a hash or the score of a member. False removes it.
local function write(key, field, value)
  if IS_DIVIDED[key] then key = keyOf(key, field) end
  local fields = writes[key]
  if fields then fields[field] = value else writes[key] = {[field] = value} end
end

local function callInParts(command, key, list)
  for from = 1, #list, ${ARGUMENTS_MAX} do
    redis.call(command, key, unpack(list, from, math.min(#list, from + ${ARGUMENTS_MAX - 1})))
  end
end

-- Redis would format each number as a float, which takes longer than storing it. Most scores of a call are equal.
local lastScore, lastText
local function scoreText(score)
  if score ~= lastScore then
    lastScore, lastText = score, type(score) == 'number' and score % 1 == 0 and string.format('%d', score) or score
  end
  return lastText
end

-- Returns the arguments to append to. The jobs of a call nearly all move the same way, so a stage needs one command.
local function stageCommand(stage, name)
  local command = stageCommands[stage]
  if command and command.name == name then return command end
  if command then callInParts(command.name, STAGE[stage], command) end
  command = {name = name, length = 0}
  stageCommands[stage] = command
  return command
end

local function enterStage(stage, ref, score)
  local command = stageCommand(stage, 'zadd')
  local length = command.length + 2
  command[length - 1] = scoreText(score)
  command[length], command.length = ref, length
end

local function leaveStage(stage, ref)
  local command = stageCommand(stage, 'zrem')
  local length = command.length + 1
  command[length], command.length = ref, length
end

local function flushJobs()
  if not next(changed) then return end
  markFormat()
  local records, length = {}, 0
  for job in next, changed do
    local id, record = idOf(job.ref), encodeJob(job)
    if IS_DIVIDED[JOBS] then write(JOBS, id, record) else
      length = length + 2
      records[length - 1] = id
      records[length] = record
    end
  end
  callInParts('hset', JOBS, records)
  changed = {}
end

-- The changed jobs need not be written yet, because a script reads each job only once.
local function flushWrites()
  for key, fields in pairs(writes) do
    local isHash, puts, removals, p, r = IS_HASH[key], {}, {}, 0, 0
    for field, value in pairs(fields) do
      if not value then r = r + 1; removals[r] = field
      elseif isHash then p = p + 2; puts[p - 1] = field; puts[p] = value
      else p = p + 2; puts[p - 1] = scoreText(value); puts[p] = field end
    end
    callInParts(isHash and 'hset' or 'zadd', key, puts)
    callInParts(isHash and 'hdel' or 'zrem', key, removals)
  end
  for stage, command in pairs(stageCommands) do callInParts(command.name, STAGE[stage], command) end
  for claimId, count in pairs(leftClaims) do
    markFormat()
    if redis.call('hincrby', CLAIMS, claimId, -count) <= 0 then redis.call('hdel', CLAIMS, claimId, claimId .. '/ids') end
  end
  writes, stageCommands, leftClaims = {}, {}, {}
end

local function flush()
  flushJobs()
  flushWrites()
end

local function readFields(key, fields)
  local values = {}
  if IS_DIVIDED[key] then
    local found = {}
    for part, own in pairs(byKey(key, fields)) do
      for i, value in ipairs(readFields(part, own)) do found[own[i]] = value end
    end
    for i = 1, #fields do values[i] = found[fields[i]] end
    return values
  end
  for from = 1, #fields, ${ARGUMENTS_MAX} do
    local part = redis.call('hmget', key, unpack(fields, from, math.min(#fields, from + ${ARGUMENTS_MAX - 1})))
    if #part == #fields then return part end
    for i = 1, #part do values[from + i - 1] = part[i] end
  end
  return values
end

local function map(list, convert)
  local converted = {}
  for i = 1, #list do converted[i] = convert(list[i]) end
  return converted
end

-- Returns the job for each id, or false.
local function load(ids)
  local jobs = readFields(JOBS, ids)
  for i = 1, #ids do
    local id, record = ids[i], jobs[i]
    local job = loaded[id] or (record and decodeJob(record))
    jobs[i], loaded[id] = job, job
  end
  return jobs
end

-- Returns the jobs for members of a stage. It drops members whose record the server has evicted.
local function loadMembers(stage, refs)
  local jobs = load(map(refs, idOf))
  for i = #refs, 1, -1 do
    if not jobs[i] then
      table.remove(jobs, i)
      leaveStage(stage, refs[i])
    end
  end
  return jobs
end

local function firstUpTo(stage, score, limit)
  return loadMembers(stage, redis.call('zrangebyscore', STAGE[stage], '-inf', score, 'limit', 0, limit))
end

local function firstScore(stage)
  return tonumber(redis.call('zrange', STAGE[stage], 0, 0, 'withscores')[2])
end

-- A full server refuses a script only until its first write, and never refuses a deletion. Workers must go on.
local function allowWhenFull() redis.call('hdel', META, '') end
`;

/** Assigning nil to an absent field makes Lua rebuild the table, so the common transitions test for the field first. */
const TRANSITIONS = `
-- The keys whose slots must be reassigned, in order, and by how much the use of their slots has changed.
local touched, slotChanges = {}, {}
-- Whether to wake idle workers, whether they may have been idle, and the earliest time that was scheduled.
local wakes, hadNoneReady, earliest = false, nil, nil
local hasFinished = false
-- By the prefix of a version in OFFERS, whether it had no job.
local hadNoOffer = {}

local function nextPosition()
  position = position + 1
  write(META, 'position', position)
  return position
end

local function termKey(job, term) return string.format('%s/%014x%s', term, job.added, job.ref) end

-- With nil, these two take a job out of the index.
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

-- Converting the length to text takes longer than looking it up.
local lines = {}
local function lineOf(key)
  lines[key] = lines[key] or #key .. ':' .. key
  return lines[key]
end

local function listAsDead(job, isDead) write(LINES, '?' .. lineOf(job.key) .. job.ref, isDead and '0') end

local function move(job, stage, score)
  if job.key and (stage == 'dead' or job.stage == 'dead') then listAsDead(job, stage == 'dead') end
  if job.stage == 'running' then leftClaims[job.claim] = (leftClaims[job.claim] or 0) + 1 end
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
  return string.format('%03x', ${PRIORITY_MAX} - (job.limit > 1 and job.priority or 0)) .. job.ref
end

-- Adds a job to the line of its key, or removes it.
local function writeLine(job, isInLine)
  write(LINES, lineOf(job.key) .. job.ref .. job.limit, isInLine and '0')
  if job.limit > 1 then write(RANKS, lineOf(job.key) .. orderOf(job), isInLine and '0') end
end

local function setTurn(job, turn)
  if job.turn == turn then return end
  if not slotChanges[job.key] then touched[#touched + 1] = job.key end
  slotChanges[job.key] = (slotChanges[job.key] or 0) - (job.turn == 'slot' and 1 or 0)
  if turn == 'line' or job.turn == 'line' then writeLine(job, turn == 'line') end
  job.turn = turn
end

local function firstIn(index, prefix, count)
  return redis.call('zrangebylex', index, '[' .. prefix, '(' .. prefix .. 'g', 'limit', '0', count)
end

-- Makes a job claimable, at a place among those of its priority.
local function offer(job, place)
  local isSuspect, priority = (job.crashes or 0) >= ${SUSPECT_CRASHES}, job.priority or 0
  move(job, job.version and 'versioned' or isSuspect and 'suspect' or 'ready', place - priority * ${PRIORITY_WEIGHT})
  if job.version then
    local prefix = (isSuspect and 's' or 'r') .. job.version
    if hadNoOffer[prefix] == nil then hadNoOffer[prefix] = not firstIn(OFFERS, prefix, 1)[1] end
    job.offer = prefix .. string.format('%03x%0${SEQ_DIGITS}x', ${PRIORITY_MAX} - priority, place) .. job.ref
    write(OFFERS, job.offer, '0')
  elseif isSuspect then wakes = true
  elseif hadNoneReady == nil then hadNoneReady = redis.call('exists', STAGE.ready) == 0 end
end

-- Puts an unfinished job where it has to wait next. Without a place, a job that is ready goes last.
local function schedule(job, due, place)
  job.due = due
  if job.terms and job.phase ~= 'open' then setPhase(job, 'open') end
  if job.key and not job.listed then setListed(job, true) end
  local needsSlot = job.key and job.turn ~= 'slot'
  if needsSlot then setTurn(job, (due <= now or job.limit == 1) and 'line' or nil) end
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
  if not keepsSlot then setTurn(job, nil) end
end

local function idInLine(line, member) return string.sub(member, #line + ${SEQ_DIGITS + 1}, #line + ${SEQ_DIGITS + 24}) end

-- Returns the first jobs in the line of an unordered key, by priority. It drops the members that are out of date.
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

-- Gives the free slots of the touched keys to the next jobs in line, and updates the stages.
local function assignSlots()
  flushWrites()
  if #touched == 0 then return end
  local ids = {}
  for i, stored in ipairs(readFields(SLOTS, touched)) do
    local key = touched[i]
    local line, used = lineOf(key), math.max(0, (tonumber(stored) or 0) + slotChanges[key])
    local head = firstIn(LINES, line, '1')[1]
    local limit = head and tonumber(string.sub(head, #line + ${SEQ_DIGITS + 25})) or 0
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

-- Ends a script that changes jobs. Workers that are busy come back by themselves, so most changes publish nothing.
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
  wakes = wakes or (hadNoneReady and redis.call('exists', STAGE.ready) == 1) or (earliest and earliest == firstScore('delayed'))
  if wakes then addToken('') end
  if wakes or hasNewVersion then announce(ARGV[1]) end
  if hasFinished then announce(ARGV[1] .. '${ENDINGS}', endings) end
end
`;

export const LIBRARY: string = STORAGE + TRANSITIONS;

export const queueScript = (body: string): Script => scriptOf(LIBRARY + body);

-- Reads and writes jobs. ARGV has the wake-up channel, the queue's name, the input as JSON, and its attachments.
--
-- A call of `redis.call` costs more than the command itself. So writes are buffered, and `flush` sends one command for
-- each Redis key, whatever the number of jobs.
--
-- Needs meta.lua, keys.lua, encode-job.lua, decode-job.lua, and from TypeScript: IS_ENDED, PART_AT, SEQ_DIGITS.

-- The most arguments in one command. Lua can pass about 8,000. The number is even, so that no pair is split.
local ARGUMENTS_MAX = 4000

local input = cjson.decode(ARGV[3])
local time = redis.call('time')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
position = tonumber(position) or 0

-- `loaded` caches jobs by id. `changed` is the set of jobs to write. `writes` buffers other writes by Redis key.
local loaded, changed, writes = {}, {}, {}
-- `stageCommands` buffers one `zadd` or `zrem` for each stage. `leftClaims` counts, by claim id, the jobs that have
-- stopped running.
local stageCommands, leftClaims = {}, {}

local sub = string.sub
local function idOf(ref) return sub(ref, SEQ_DIGITS + 1) end
local function recordField(id, list, position) return id .. '/' .. list .. '/' .. position end
local function seqOf(job) return tonumber(string.sub(job.ref, 1, SEQ_DIGITS), 16) end

local function hasEnded(job) return IS_ENDED[job.stage] end

-- Returns the Redis key that holds `field` of `hash`. A shard divides its large hashes (IS_DIVIDED) into several keys.
-- The fields of those hashes start with a job id, and two digits of that id select the key.
local function keyOf(hash, field)
  if not IS_DIVIDED[hash] then return hash end
  local key = hash .. ':' .. string.sub(field, PART_AT + 1, PART_AT + 2)
  IS_HASH[key] = true
  return key
end

local function readField(hash, field) return redis.call('hget', keyOf(hash, field), field) end

-- Groups fields of a hash by the Redis key that holds them.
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

-- Buffers a write that sets a field of a hash, or the score of a member of a sorted set. The value false removes it.
local function write(key, field, value)
  if IS_DIVIDED[key] then key = keyOf(key, field) end
  local fields = writes[key]
  if fields then fields[field] = value else writes[key] = {[field] = value} end
end

local function callInParts(command, key, list)
  for from = 1, #list, ARGUMENTS_MAX do
    redis.call(command, key, unpack(list, from, math.min(#list, from + ARGUMENTS_MAX - 1)))
  end
end

local function deleteFields(hash, fields)
  for key, own in pairs(byKey(hash, fields)) do callInParts('hdel', key, own) end
end

-- `scoreText` formats a sorted-set score as text. Given a number, Redis would format it as a float, which takes longer
-- than storing it. The last result is cached, because most scores in one script are equal.
local lastScore, lastText
local function scoreText(score)
  if score ~= lastScore then
    lastScore, lastText = score, type(score) == 'number' and score % 1 == 0 and string.format('%d', score) or score
  end
  return lastText
end

-- Returns the buffer for the command `name` (`zadd` or `zrem`) on a stage's sorted set. The caller appends arguments to
-- it. If the other command is buffered for that stage, it is sent first. That is rare, because a script's jobs usually
-- all enter or all leave a stage.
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

local function leaveClaim(job) leftClaims[job.claim] = (leftClaims[job.claim] or 0) + 1 end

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

-- Sends all buffered writes except the records of changed jobs. Later reads in this script still see those changes,
-- because `load` returns jobs from its cache.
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
    if redis.call('hincrby', CLAIMS, claimId, -count) <= 0 then
      redis.call('hdel', CLAIMS, claimId, claimId .. '/ids')
    end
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
  for from = 1, #fields, ARGUMENTS_MAX do
    local part = redis.call('hmget', key, unpack(fields, from, math.min(#fields, from + ARGUMENTS_MAX - 1)))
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

-- Returns the jobs for `refs`, which are members of the sorted set of `stage`. If Redis has evicted a job's record, the
-- job is omitted and its ref is removed from that set.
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

-- Lets the script run although the server is out of memory, so that workers can drain the queue. Redis checks its
-- memory only at a script's first write, and always accepts a deletion. So this deletes a field that does not exist.
local function allowWhenFull() redis.call('hdel', META, '') end

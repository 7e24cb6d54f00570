-- A short path of add.lua, for plain jobs with the default priority. On a shard it takes only one job. It does without
-- the full library, because defining those functions would take longer than adding the jobs.
--
-- ARGV has the wake-up channel, the queue's name, and for each job its id, its payload, and its options or an empty
-- string. Returns 1 if the queue is new.
--
-- Needs meta.lua, announce.lua, wake-tokens.lua, encode-job.lua, and from TypeScript: PART_AT, SEQ_FORMAT.

local part = FORWARDS and ':' .. string.sub(ARGV[3], PART_AT + 1, PART_AT + 2) or ''
local JOBS, DATA, READY = START .. 'jobs' .. part, START .. 'data' .. part, START .. 'ready'
local REF_FORMAT = SEQ_FORMAT .. '%s'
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
    job.ref, job.size, job.options = text(REF_FORMAT, position, id), #data, options ~= '' and options or nil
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
return 1

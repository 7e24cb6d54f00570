-- KEYS: those of all probes. ARGV: the probes as JSON, and optionally a channel and a message to publish. Returns four
-- values per row: a query's position, then 'due' and a time, or 'record', its revision and its key.
--
-- Needs these from TypeScript: FORMAT.

local time = redis.call('time')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local rows, at = {}, nil
local function add(kind, number, key)
  for _, value in ipairs({at, kind, number, key}) do rows[#rows + 1] = value end
end
local function dueIn(ms) add('due', string.format('%.0f', ms), '') end
local function firstOf(key, afterMs)
  local score = redis.call('zrange', key, 0, 0, 'withscores')[2]
  if score then dueIn(tonumber(score) + afterMs - now) end
end

local probe = {}
function probe.queue(keys)
  local meta, ready, suspect, versioned, delayed, running = unpack(keys)
  local format, paused = unpack(redis.call('hmget', meta, 'format', 'paused'))
  if format and tonumber(format) > FORMAT or not paused and redis.call('exists', ready, suspect, versioned) > 0 then
    return dueIn(0)
  end
  firstOf(delayed, 0)
  firstOf(running, 0)
end
function probe.scores(keys, afterMs)
  for i, key in ipairs(keys) do firstOf(key, afterMs[i]) end
end
function probe.stream(keys, input)
  local head, offsets = unpack(redis.call('hmget', keys[1], 'head', 'offsets'))
  local versions = 0
  for slot = 0, offsets and #cjson.decode(string.match(offsets, '%[.*')) - 1 or -1 do
    versions = versions + tonumber(string.match(redis.call('hget', keys[5], slot .. ' ' .. input.set) or '0', '^%d+'))
  end
  if (tonumber(head) or 0) ~= input.head or versions ~= input.versions then dueIn(0) end
end
function probe.lease(keys)
  local left = redis.call('pttl', keys[1])
  if left ~= -1 then dueIn(left) end
end
function probe.records(keys, input)
  for _, key in ipairs(redis.call('zrangebylex', keys[1], '[' .. input.prefix, '(' .. input.prefix .. '\255', 'limit',
      0, input.limit)) do
    add('record', string.match(redis.call('hget', keys[2], key), '^%d+'), key)
  end
end

local from = 1
for _, each in ipairs(cjson.decode(ARGV[1])) do
  at = each.at
  probe[each.kind]({unpack(KEYS, from, from + each.keys - 1)}, each.input)
  from = from + each.keys
end
if ARGV[2] then redis.pcall('publish', ARGV[2], ARGV[3]) end
return rows

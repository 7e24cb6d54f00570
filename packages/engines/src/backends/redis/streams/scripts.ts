/**
 * The stored format of a stream, and its scripts. A stream has five keys under one hash tag:
 *
 * - `tail`: a hash of `head`, `time`, and `offsets` as JSON.
 * - `events`: a hash. `<partition> <offset>` maps to `<position> <time> <id> <key>`, the headers and the body,
 *   separated by NUL. Keys and JSON text never contain that character.
 * - `order`: a hash. A position maps to the event's field, followed by the id of the append that it is the first of.
 * - `appends`: a set of those ids.
 * - `records`: a hash. `<slot> <set>` maps to `<version> <value>`.
 *
 * A hash takes a whole batch in one command. A Redis stream would need one `XADD` for each event and each index.
 */
import { STREAM_PAGE_MAX } from '../../../ports/stream-store.ts';
import { type Script, scriptOf } from '../client.ts';

/** A brace in the name shortens the hash tag, but does so for all keys alike. */
export const streamKeys = (prefix: string, stream: string): string[] =>
  ['tail', 'events', 'order', 'appends', 'records'].map((suffix) => `{${prefix}/stream/${stream}}:${suffix}`);

const streamScript = (body: string): Script =>
  scriptOf(`
local TAIL, EVENTS, ORDER, APPENDS, RECORDS = unpack(KEYS)
local function nowMs()
  local time = redis.call('time')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
-- A full server refuses a script only until its first write, and never refuses a deletion. Consumers must go on.
local function allowWhenFull() redis.call('hdel', TAIL, '') end
local function zeros(count) return '[' .. string.rep('0,', count - 1) .. '0]' end
${body}`);

/** ARGV: the partition count. Returns 1 if the stream is new. */
export const CREATE: Script = streamScript(`return redis.call('hsetnx', TAIL, 'offsets', zeros(tonumber(ARGV[1])))`);

/** ARGV: the wake-up channel, the stream, the append's id, the partition count, and each event's hash and text. */
export const APPEND: Script = streamScript(`
local id = ARGV[3]
if id ~= '' and redis.call('sismember', APPENDS, id) == 1 then return 0 end
local head, time, offsets = unpack(redis.call('hmget', TAIL, 'head', 'time', 'offsets'))
head, time = tonumber(head) or 0, string.format('%d', math.max(tonumber(time) or 0, nowMs()))
offsets = cjson.decode(offsets or zeros(tonumber(ARGV[4])))
local suffix = id == '' and '' or ' ' .. id
-- Lua can pass about 8,000 arguments.
for from = 5, #ARGV, 4000 do
  local events, order, n = {}, {}, 0
  for i = from, math.min(#ARGV, from + 3999), 2 do
    local partition = tonumber(ARGV[i]) % #offsets
    local offset = offsets[partition + 1] + 1
    head, offsets[partition + 1], n = head + 1, offset, n + 2
    local field, position = string.format('%d %d', partition, offset), string.format('%d', head)
    events[n - 1], events[n] = field, position .. ' ' .. time .. ' ' .. ARGV[i + 1]
    order[n - 1], order[n] = position, i == 5 and field .. suffix or field
  end
  redis.call('hset', EVENTS, unpack(events))
  redis.call('hset', ORDER, unpack(order))
end
if id ~= '' then redis.call('sadd', APPENDS, id) end
redis.call('hset', TAIL, 'head', string.format('%d', head), 'time', time, 'offsets', cjson.encode(offsets))
-- If this user may not publish, consumers poll.
redis.pcall('publish', ARGV[1], ARGV[2])
return 1`);

/** ARGV: the sets. Returns one text with the time, the head, the offsets, and the field and value of each record. */
export const LOAD: Script = streamScript(`
local head, offsets = unpack(redis.call('hmget', TAIL, 'head', 'offsets'))
if not offsets then return '' end
local reply, wanted = {string.format('%d', nowMs()), head or '0', offsets}, {}
for _, set in ipairs(ARGV) do wanted[set] = true end
for _, field in ipairs(redis.call('hkeys', RECORDS)) do
  if wanted[string.match(field, '^%d+ (.*)$')] then
    reply[#reply + 1] = field
    reply[#reply + 1] = redis.call('hget', RECORDS, field)
  end
end
return table.concat(reply, '\\0')`);

/**
 * ARGV: the partition or nothing, \`after\`, \`limit\` and \`sizeMax\`. Returns one text with the field and the value
 * of each event. It fetches a few at a time, so that large bodies are not all loaded.
 */
export const READ: Script = streamScript(`
local partition, after, limit, sizeMax = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])
local fields = {}
for i = 1, limit do fields[i] = string.format(partition == '' and '%s%d' or '%s %d', partition, after + i) end
if partition == '' then
  for i, entry in ipairs(redis.call('hmget', ORDER, unpack(fields))) do fields[i] = entry and string.match(entry, '^%d+ %d+') or '' end
end
local reply, n, size = {}, 0, 0
for from = 1, limit, 32 do
  for i, value in ipairs(redis.call('hmget', EVENTS, unpack(fields, from, math.min(limit, from + 31)))) do
    if value then
      local headerEnd = string.find(value, '\\0', string.find(value, '\\0', 1, true) + 1, true)
      size = size + #value - headerEnd
      if sizeMax == 0 then value = string.sub(value, 1, headerEnd)
      elseif size > sizeMax and n > 0 then return table.concat(reply, '\\0') end
      reply[n + 1], reply[n + 2], n = fields[from + i - 1], value, n + 2
    end
  end
end
return table.concat(reply, '\\0')`);

/** ARGV: the wake-up channel or nothing, the stream, and each write's field, expected version and text. */
export const SWAP: Script = streamScript(`
allowWhenFull()
local applied = {}
for i = 3, #ARGV, 3 do
  local isExpected = string.match(redis.call('hget', RECORDS, ARGV[i]) or '0', '^%d+') == ARGV[i + 1]
  if isExpected and ARGV[i + 2] == '' then redis.call('hdel', RECORDS, ARGV[i])
  elseif isExpected then redis.call('hset', RECORDS, ARGV[i], ARGV[i + 2]) end
  applied[#applied + 1] = isExpected and '1' or '0'
end
if ARGV[1] ~= '' then redis.pcall('publish', ARGV[1], ARGV[2]) end
return table.concat(applied)`);

/** ARGV: the last position. */
export const TRIM: Script = streamScript(`
local positions, fields = {}, {''}
for i = 1, ${STREAM_PAGE_MAX} do positions[i] = string.format('%d', tonumber(ARGV[1]) + 1 - i) end
for _, entry in ipairs(redis.call('hmget', ORDER, unpack(positions))) do
  if entry then
    local field, id = string.match(entry, '^(%d+ %d+) ?(.*)$')
    fields[#fields + 1] = field
    if id ~= '' then redis.call('srem', APPENDS, id) end
  end
end
redis.call('hdel', EVENTS, unpack(fields))
return redis.call('hdel', ORDER, unpack(positions))`);

/**
 * The stored format of a stream, and the Lua functions that its scripts share. All keys have the stream's hash tag, and
 * each has a bounded size, because Redis cannot move a key of more than 512 MB between nodes.
 *
 * - `tail`: a hash of `head`, `time`, `versioned`, and `offsets` as JSON.
 * - `records`: a hash. `<slot> <set>` maps to `<version> <value>`.
 * - `events:<n>`: a hash of 256 positions. Each maps to `<partition> <offset> <time> <version> <append> <unique> <id>
 *   <key>`, the headers and the body, separated by NUL, which keys and JSON text never contain. `<append>` is the id of
 *   the append that it is the first of, or `-`. The body of a large event is in the field `b<position>`.
 * - `part:<partition>:<n>`: a string with the positions of 1,024 offsets, each of 12 hexadecimal digits.
 * - `key:<key>`: a list of the key's latest positions. A full one is renamed to `key<last position>:<key>`, and that
 *   position is added to the sorted set `keys:<key>`.
 * - `version:<key>`, `id:<id>`: the version of a key, and the mark of a unique event.
 * - `producer:<producer>`: the number of its last append.
 *
 * Format 1 had the keys `events`, `order` and `appends` instead of all but the first two.
 */
import { type Script, scriptOf } from '../client.ts';

/**
 * A brace in the name shortens the hash tag, but does so for all keys alike. The scripts derive the other keys from the
 * first. Those of format 1 do not exist, so a cluster never starts a script while it is moving the stream's keys.
 */
export const streamKeys = (prefix: string, stream: string): string[] =>
  ['tail', 'events', 'order', 'appends', 'records'].map((suffix) => `{${prefix}/stream/${stream}}:${suffix}`);

/** What a script returns instead of working on events of format 1. */
export const OUTDATED = 'outdated';

export const streamScript = (body: string): Script =>
  scriptOf(`
local TAIL, OLD_EVENTS, OLD_ORDER, OLD_APPENDS, RECORDS = unpack(KEYS)
local BASE, BUCKET, PART, WIDTH, LIST_MAX, SMALL = string.sub(TAIL, 1, -5), 256, 1024, 12, 1024, 4096
local format, floor, call = string.format, math.floor, redis.call
local function nowMs()
  local time = call('time')
  return time[1] * 1000 + floor(time[2] / 1000)
end
-- A full server refuses a script only until its first write, and never refuses a deletion. Consumers must go on.
local function allowWhenFull() call('hdel', TAIL, '') end
local function zeros(count) return '[' .. string.rep('0,', count - 1) .. '0]' end
local function isOutdated() return call('exists', OLD_ORDER) == 1 end
local function bucketKey(position) return format('%sevents:%d', BASE, floor(position / BUCKET)) end
local function partKey(partition, index) return format('%spart:%d:%d', BASE, partition, index) end
-- Without a brace in the text, the key cannot be one of another stream.
local ESCAPES = {['%'] = '%25', ['}'] = '%7D'}
local function named(kind, text) return BASE .. kind .. ':' .. string.gsub(text, '[%%}]', ESCAPES) end
local function hasHeader(version) return string.match(call('hget', RECORDS, '0 header') or '0', '^%d+') == version end
${body}`);

/** Defines `add`, which takes events in the order of their positions, and `flush`, which stores them. */
export const WRITER: string = `
local buckets, parts, keys = {}, {}, {}
local function add(position, partition, offset, fields, text, key)
  local index, field = floor(position / BUCKET), format('%d', position)
  local bucket = buckets[index] or {}
  buckets[index] = bucket
  local n = #bucket
  if #text > SMALL then
    local headerEnd = string.find(text, '\\0', string.find(text, '\\0', 1, true) + 1, true)
    bucket[n + 1], bucket[n + 2] = 'b' .. field, string.sub(text, headerEnd + 1)
    text, n = string.sub(text, 1, headerEnd), n + 2
  end
  bucket[n + 1], bucket[n + 2] = field, fields .. text
  local part, list = parts[partition] or {first = offset - 1}, keys[key] or {}
  parts[partition], keys[key] = part, list
  part[#part + 1], list[#list + 1] = format('%012x', position), field
end
local function flush()
  for index, bucket in pairs(buckets) do call('hset', bucketKey(index * BUCKET), unpack(bucket)) end
  for partition, part in pairs(parts) do
    local done = 0
    while done < #part do
      local at = part.first + done
      local last = math.min(#part, done + PART - at % PART)
      call('setrange', partKey(partition, floor(at / PART)), at % PART * WIDTH, table.concat(part, '', done + 1, last))
      done = last
    end
  end
  for key, list in pairs(keys) do
    local name = named('key', key)
    for from = 1, #list, LIST_MAX do
      local to = math.min(#list, from + LIST_MAX - 1)
      if call('rpush', name, unpack(list, from, to)) >= LIST_MAX then
        call('rename', name, named('key' .. list[to], key))
        call('zadd', named('keys', key), list[to], list[to])
      end
    end
  end
end`;

/** Defines `read`, which appends the position and the value of each event to `reply`, and returns their size. */
export const READER: string = `
local function addPositions(positions, partition, after, limit)
  if partition == '' then
    for position = after + 1, after + limit do positions[#positions + 1] = position end
    return
  end
  for index = floor(after / PART), floor((after + limit - 1) / PART) do
    local from, to = math.max(0, after - index * PART), math.min(PART, after + limit - index * PART)
    local text = call('getrange', partKey(tonumber(partition), index), from * WIDTH, to * WIDTH - 1)
    for digits in string.gmatch(text, string.rep('%x', WIDTH)) do
      positions[#positions + 1] = tonumber(string.sub(digits, 1, 6), 16) * 16777216 + tonumber(string.sub(digits, 7), 16)
    end
  end
end
local function read(reply, positions, sizeMax)
  local size, from = 0, 1
  while from <= #positions do
    -- It fetches a few at a time, so that little is loaded in vain.
    local index, fields = floor(positions[from] / BUCKET), {}
    while #fields < 64 and positions[from] and floor(positions[from] / BUCKET) == index do
      fields[#fields + 1], from = format('%d', positions[from]), from + 1
    end
    local bucket = bucketKey(index * BUCKET)
    for i, value in ipairs(call('hmget', bucket, unpack(fields))) do
      if value then
        local headerEnd = string.find(value, '\\0', string.find(value, '\\0', 1, true) + 1, true)
        local isLarge = sizeMax > 0 and headerEnd == #value
        local bodySize = isLarge and call('hstrlen', bucket, 'b' .. fields[i]) or #value - headerEnd
        if sizeMax == 0 then value = string.sub(value, 1, headerEnd)
        elseif size > 0 and size + bodySize > sizeMax then return size
        elseif isLarge then value = value .. call('hget', bucket, 'b' .. fields[i]) end
        local n = #reply
        reply[n + 1], reply[n + 2], size = fields[i], value, size + bodySize
      end
    end
  end
  return size
end`;

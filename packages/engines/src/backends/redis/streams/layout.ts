/**
 * The stored format of a stream, and the Lua functions that its scripts share. All keys have the stream's hash tag, and
 * each has a bounded size, because Redis cannot move a key of more than 512 MB between nodes.
 *
 * - `tail`: a hash of `head`, `time`, `versioned`, `offsets` as JSON behind the tag of `format-tag.ts`, and
 *   `append`, the id of the last append.
 * - `records`: a hash. `<slot> <set>` maps to `<version> <value>`.
 * - `events:<n>`: a hash of 256 positions. Each maps to `<partition> <offset> <time> <version> <append> <unique> <id>
 *   <key>`, the headers and the body, separated by NUL, which keys and JSON text never contain. `<append>` is the id of
 *   the append that it is the first of, or `-`. The body of a large event is in the field `b<position>`.
 * - `part:<partition>:<n>`: a string with the positions of 1,024 offsets, each padded with spaces to 16 bytes.
 * - `key:<key>`: a list of the key's latest positions. A full one is renamed to `key<last position>:<key>`, and that
 *   position is added to the sorted set `keys:<key>`.
 * - `version:<key>`, `id:<id>`: the version of a key, and the fingerprint of a unique event, or 1 if it has none.
 * - `producer:<producer>`: the number of its last append. It is written when another producer replaces `append`.
 *
 * Format 1 had the keys `events`, `order` and `appends` instead of all but the first two.
 */
import { FORMAT_TAG, TAGGED_FORMAT } from '../../support/format-tag.ts';
import { type Script, scriptOf } from '../client.ts';

/**
 * A brace in the name shortens the hash tag, but does so for all keys alike. The scripts derive the other keys from the
 * first. Those of format 1 do not exist, so a cluster never starts a script while it is moving the stream's keys.
 */
export const streamKeys = (prefix: string, stream: string): string[] =>
  ['tail', 'events', 'order', 'appends', 'records'].map((suffix) => `{${prefix}/stream/${stream}}:${suffix}`);

/** A longer body is stored and sent by itself, because Lua copies and hashes every string that it builds. */
export const SMALL_BODY_LENGTH = 4096;

/** What a script returns instead of working on events of format 1. */
export const OUTDATED = 'outdated';

/** Defines `offsetsIn`, which takes the stored text or false. It ends the script if the stream has a later format. */
const DECODE_OFFSETS = `
local function offsetsIn(text)
  local version, json = string.match(text or '[]', '^v?(%d*)(.*)$')
  if (tonumber(version) or 0) > ${TAGGED_FORMAT} then
    error({err = 'FORMAT this stream was written by a newer release of Quorate: upgrade this process'})
  end
  return cjson.decode(json)
end`;

export const streamScript = (body: string): Script =>
  scriptOf(`
local TAIL, OLD_EVENTS, OLD_ORDER, OLD_APPENDS, RECORDS = unpack(KEYS)
local BASE, BUCKET, PART, WIDTH, LIST_MAX = string.sub(TAIL, 1, -5), 256, 1024, 16, 1024
local format, find, byte, floor, call, unpack = string.format, string.find, string.byte, math.floor, redis.call, unpack
local function nowMs()
  local time = call('time')
  return time[1] * 1000 + floor(time[2] / 1000)
end
-- A full server refuses a script only until its first write, and never refuses a deletion. Consumers must go on.
local function allowWhenFull() call('hdel', TAIL, '') end
${DECODE_OFFSETS}
local function zeros(count) return '${FORMAT_TAG}[' .. string.rep('0,', count - 1) .. '0]' end
local function isOutdated() return call('exists', OLD_ORDER) == 1 end
local function bucketKey(position) return format('%sevents:%d', BASE, floor(position / BUCKET)) end
local function partKey(partition, index) return format('%spart:%d:%d', BASE, partition, index) end
-- Without a brace in the text, the key cannot be one of another stream.
local function named(kind, text)
  return BASE .. kind .. ':' .. (find(text, '[%%}]') and string.gsub(text, '[%%}]', {['%'] = '%25', ['}'] = '%7D'}) or text)
end
local function hasHeader(version) return string.match(call('hget', RECORDS, '0 header') or '0', '^%d+') == version end
${body}`);

/**
 * Defines `add`, which takes events in the order of their positions, and `flush`, which stores what `add` has held
 * back. `fields` is the text between the offset and `<unique>`. A large body is passed as `body` instead of in `text`.
 *
 * Lua spends most of its time on creating tables and strings. So one table serves every bucket, and a partition's
 * positions are collected in a short string. `RUN` divides `PART`, so that such a run never spans two keys.
 */
export const WRITER: string = `
local min = math.min
local RUN, bucket, filled, latest, runs, firsts, keys, padding = 32, {}, 0, 0, {}, {}, {}, ''
local function flushBucket()
  if filled > 0 then call('hset', bucketKey(latest), unpack(bucket, 1, filled)) end
  filled = 0
end
local function flushRun(partition)
  local at = firsts[partition]
  call('setrange', partKey(partition, (at - at % PART) / PART), format('%d', at % PART * WIDTH), runs[partition])
  runs[partition] = nil
end
local function add(position, partition, offset, fields, text, key, body)
  if position % BUCKET == 0 then flushBucket() end
  local field = format('%d', position)
  if body then bucket[filled + 1], bucket[filled + 2], filled = 'b' .. field, body, filled + 2 end
  bucket[filled + 1], bucket[filled + 2] = field, format('%d %d', partition, offset) .. fields .. text
  filled, latest = filled + 2, position
  if #field + #padding ~= WIDTH then padding = string.rep(' ', WIDTH - #field) end
  local run, list = runs[partition], keys[key]
  if not run then run, firsts[partition] = '', offset - 1 end
  runs[partition] = run .. field .. padding
  if offset % RUN == 0 then flushRun(partition) end
  if list then list[#list + 1] = field else keys[key] = {field} end
end
local function flush()
  flushBucket()
  for partition in pairs(runs) do flushRun(partition) end
  for key, list in pairs(keys) do
    local name = named('key', key)
    for from = 1, #list, LIST_MAX do
      local to = min(#list, from + LIST_MAX - 1)
      if call('rpush', name, unpack(list, from, to)) >= LIST_MAX then
        call('rename', name, named('key' .. list[to], key))
        call('zadd', named('keys', key), list[to], list[to])
      end
    end
  end
end`;

/**
 * Defines `read`, which returns the position and the value of each event in one list, the large bodies in another, and
 * their size.
 */
export const READER: string = `
local function addPositions(positions, partition, after, limit)
  local n = #positions
  if partition == '' then
    for i = 1, limit do positions[n + i] = format('%d', after + i) end
    return
  end
  for index = floor(after / PART), floor((after + limit - 1) / PART) do
    local from, to = math.max(0, after - index * PART), math.min(PART, after + limit - index * PART)
    local text = call('getrange', partKey(tonumber(partition), index), from * WIDTH, to * WIDTH - 1)
    for digits in string.gmatch(text, '(%d+) *') do
      n = n + 1
      positions[n] = digits
    end
  end
end
local function read(positions, sizeMax)
  local reply, bodies, size, from, n = {}, {}, 0, 1, 0
  while positions[from] do
    -- It fetches a few at a time, so that little is loaded in vain.
    local low, to = positions[from] - positions[from] % BUCKET, from
    while to - from < 63 and positions[to + 1] do
      local distance = positions[to + 1] - low
      if distance < 0 or distance >= BUCKET then break end
      to = to + 1
    end
    local bucket = bucketKey(low)
    local values = call('hmget', bucket, unpack(positions, from, to))
    for i = from, to do
      local value = values[i - from + 1]
      if value then
        if sizeMax == 0 then value = string.match(value, '^%Z*%z%Z*%z')
        else
          local body = byte(value, -1) == 0 and 'b' .. positions[i]
          size = size + (body and call('hstrlen', bucket, body) or #value)
          if n > 0 and size > sizeMax then return reply, bodies, size end
          if body then bodies[#bodies + 1] = call('hget', bucket, body) end
        end
        reply[n + 1], reply[n + 2], n = positions[i], value, n + 2
      end
    end
    from = to + 1
  end
  return reply, bodies, size
end`;

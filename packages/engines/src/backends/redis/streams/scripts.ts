/** The scripts of event streams. `layout.ts` has the stored format. */

import { STREAM_PAGE_MAX, STREAM_READ_MAX_BYTES, STREAM_REMINDERS_MAX } from '../../../ports/stream-store.ts';
import { FORMAT_TAG } from '../../support/format-tag.ts';
import { type Script, scriptOf } from '../client.ts';
import { OUTDATED, READER, SMALL_BODY_LENGTH, streamScript, WRITER } from './layout.ts';

const UNLESS_OUTDATED = `if isOutdated() then return '${OUTDATED}' end`;

/** ARGV: the partition count. Returns 1 if the stream is new. */
export const CREATE: Script = streamScript(`return call('hsetnx', TAIL, 'offsets', zeros(tonumber(ARGV[1])))`);

/**
 * ARGV: the wake-up channel, the stream, the append's id, the id that it follows, the partition count, whether it is
 * versioned, the expected version, JSON with each event's hash, key and unique id or false, JSON with the fingerprints
 * by id, and each event's text and large body. Returns `stored`, `created`, a refusal, JSON with the used ids, or the
 * version that conflicts. These precede the first write, and a full server refuses only that write. Its wake-up has the
 * partition and offset of its last event.
 */
export const APPEND: Script = streamScript(`${UNLESS_OUTDATED}${WRITER}
local id, follows, expected = ARGV[3], ARGV[4], tonumber(ARGV[7])
local head, time, stored, isVersioned, previous = unpack(call('hmget', TAIL, 'head', 'time', 'offsets', 'versioned', 'append'))
local producer, number = string.sub(id, 1, 16), string.sub(id, 17)
local isSameProducer = previous and string.sub(previous, 1, 16) == producer
local last = id ~= '-' and (isSameProducer and string.sub(previous, 17) or call('get', named('producer', producer)))
if last and tonumber(last, 16) >= tonumber(number, 16) then return 'stored' end
if follows ~= '' and follows ~= producer .. (last or '') then return 'early' end
if not head then isVersioned = ARGV[6] == '1'
elseif ARGV[6] == '1' and not isVersioned then return 'unversioned' end
local fingerprints, used = ARGV[9] ~= '' and cjson.decode(ARGV[9]) or {}, {}
for eventId, fingerprint in pairs(fingerprints) do
  local first = call('get', named('id', eventId))
  if first and first ~= '1' and first ~= fingerprint then used[eventId] = first end
end
if next(used) then return cjson.encode(used) end
head, time = tonumber(head) or 0, format('%d', math.max(tonumber(time) or 0, nowMs()))
local offsets, marker, versions, ids = offsetsIn(stored or zeros(tonumber(ARGV[5]))), id, {}, {}
local first, count, partition, fields = head + 1, #offsets, nil, nil
local given, i = cjson.decode(ARGV[8]), 10
for at = 1, #given, 3 do
  local hash, key, eventId, text = given[at], given[at + 1], given[at + 2], ARGV[i]
  local body = byte(text, -1) == 0 and ARGV[i + 1]
  i = i + (body and 2 or 1)
  if not eventId or call('exists', named('id', eventId)) == 0 then
    local version = 0
    if isVersioned then
      version = versions[key] or tonumber(call('get', named('version', key))) or 0
      if expected and head < first and version ~= expected then return format('%d', version) end
      version = version + 1
      versions[key] = version
    end
    if eventId then ids[#ids + 1] = eventId end
    if isVersioned or head <= first then fields, marker = format(' %s %d %s ', time, version, marker), '-' end
    partition = hash % count
    local offset = offsets[partition + 1] + 1
    head, offsets[partition + 1] = head + 1, offset
    add(head, partition, offset, fields, text, key, body)
  end
end
if head < first then return 'stored' end
flush()
for key, version in pairs(versions) do call('set', named('version', key), format('%d', version)) end
for _, eventId in ipairs(ids) do call('set', named('id', eventId), fingerprints[eventId] or '1') end
if previous and previous ~= '-' and not isSameProducer then
  call('set', named('producer', string.sub(previous, 1, 16)), string.sub(previous, 17))
end
if isVersioned and first == 1 then call('hset', TAIL, 'versioned', '1') end
-- cjson formats numbers as floats, which is slower.
local offsetsJson = format('${FORMAT_TAG}[%d' .. string.rep(',%d', count - 1) .. ']', unpack(offsets))
call('hset', TAIL, 'head', format('%d', head), 'time', time, 'offsets', offsetsJson, 'append', id)
-- If this user may not publish, consumers poll.
redis.pcall('publish', ARGV[1], ARGV[2] .. '\\0' .. format('%d %d', partition, offsets[partition + 1]))
return stored and 'stored' or 'created'`);

/** Moves the oldest events of format 1, as many as take a few milliseconds. Returns 1 if more are left. */
export const UPGRADE: Script = streamScript(`${WRITER}
allowWhenFull()
local head, size, moved = tonumber(call('hget', TAIL, 'head')) or 0, 0, {}
for position = head - call('hlen', OLD_ORDER) + 1, head do
  local entry = call('hget', OLD_ORDER, format('%d', position))
  local field, partition, offset, appendId = string.match(entry, '^((%d+) (%d+)) ?(.*)$')
  local time, text = string.match(call('hget', OLD_EVENTS, field), '^%d+ (%d+) (.*)$')
  local start, body = string.match(text, '^(%Z*%z%Z*%z)(.*)$')
  if #body <= ${SMALL_BODY_LENGTH} then start, body = text, nil end
  add(position, tonumber(partition), tonumber(offset), ' ' .. time .. ' 0 - ', '- ' .. start, string.match(text, '^%S+ (%Z*)'), body)
  moved[#moved + 1], size = {format('%d', position), field, appendId}, size + #text
  if #moved == ${STREAM_PAGE_MAX} or size > ${STREAM_READ_MAX_BYTES} then break end
end
flush()
for _, each in ipairs(moved) do
  call('hdel', OLD_ORDER, each[1])
  call('hdel', OLD_EVENTS, each[2])
  call('srem', OLD_APPENDS, each[3])
end
return call('exists', OLD_ORDER)`);

/** Defines `load`, which returns one text with the time, the counters, and the field and value of each record. */
const LOADER = `
local function load(selections)
  local head, offsets, isVersioned = unpack(call('hmget', TAIL, 'head', 'offsets', 'versioned'))
  local reply = {format('%d', nowMs()), head or '0', offsets or '[]', isVersioned or '0'}
  for _, wanted in ipairs(cjson.decode(selections)) do
    local fields, known = {}, format('%d ', wanted.known or 0)
    if wanted.slots then
      for i, slot in ipairs(wanted.slots) do fields[i] = format('%d ', slot) .. wanted.set end
    else
      for slot = 0, #offsetsIn(offsets) do fields[slot + 1] = format('%d ', slot) .. wanted.set end
    end
    for i, value in ipairs(#fields > 0 and call('hmget', RECORDS, unpack(fields)) or {}) do
      if value then
        reply[#reply + 1] = fields[i]
        reply[#reply + 1] = string.sub(value, 1, #known) == known and known or value
      end
    end
  end
  return table.concat(reply, '\\0')
end`;

/** ARGV: the selections as JSON. */
export const LOAD: Script = streamScript(`${UNLESS_OUTDATED}${LOADER}
return load(ARGV[1])`);

/** ARGV: `sizeMax`, and each range's partition or nothing, `after` and `limit`. Returns one text and the large bodies. */
export const READ: Script = streamScript(`${UNLESS_OUTDATED}${READER}
local positions = {}
for i = 2, #ARGV, 3 do addPositions(positions, ARGV[i], tonumber(ARGV[i + 1]), tonumber(ARGV[i + 2])) end
local reply, bodies = read(positions, tonumber(ARGV[1]))
return {table.concat(reply, '\\0'), unpack(bodies)}`);

/** ARGV: the key, `beyond`, `limit`, and 1 to go backwards. Returns the positions, separated by commas. */
export const FIND: Script = streamScript(`${UNLESS_OUTDATED}
local key, beyond, limit, step = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3]), ARGV[4] == '1' and -1 or 1
local directory, found = named('keys', key), {}
-- Only the oldest of the renamed lists can have fewer positions than a page.
local lists = call('zrangebyscore', directory, ARGV[2], '+inf', 'limit', 0, step == 1 and 2 or 1)
lists[#lists + 1] = ''
if step == -1 then lists = {lists[1], unpack(call('zrevrangebyscore', directory, '(' .. ARGV[2], '-inf', 'limit', 0, 1))} end
for _, last in ipairs(lists) do
  local positions = call('lrange', named('key' .. last, key), 0, -1)
  for i = step == 1 and 1 or #positions, step == 1 and #positions or 1, step do
    if (tonumber(positions[i]) - beyond) * step > 0 then found[#found + 1] = positions[i] end
    if #found == limit then return table.concat(found, ',') end
  end
end
return table.concat(found, ',')`);

/**
 * ARGV: the wake-up channel or nothing, the stream, the header's version or nothing, the selections, and each write's
 * field, expected version, text, and range to read. Returns a list with 0, 1 or the result of `READ` for each write,
 * and then the text of `load`.
 */
export const EXCHANGE: Script = streamScript(`${READER}${LOADER}
allowWhenFull()
local results, size, mayWrite = {}, 0, ARGV[3] == '' or hasHeader(ARGV[3])
for i = 5, #ARGV, 4 do
  local isExpected = mayWrite and string.match(call('hget', RECORDS, ARGV[i]) or '0', '^%d+') == ARGV[i + 1]
  if isExpected and ARGV[i + 2] == '' then call('hdel', RECORDS, ARGV[i])
  elseif isExpected then call('hset', RECORDS, ARGV[i], ARGV[i + 2]) end
  local result = isExpected and '1' or '0'
  if isExpected and ARGV[i + 3] ~= '' and size < ${STREAM_READ_MAX_BYTES} then
    local positions, partition, after, limit = {}, string.match(ARGV[i + 3], '^(%d*) (%d+) (%d+)$')
    addPositions(positions, partition, tonumber(after), tonumber(limit))
    local reply, bodies, readSize = read(positions, ${STREAM_READ_MAX_BYTES})
    if #reply > 0 then result, size = {table.concat(reply, '\\0'), unpack(bodies)}, size + readSize end
  end
  results[#results + 1] = result
end
if ARGV[1] ~= '' then redis.pcall('publish', ARGV[1], ARGV[2]) end
results[#results + 1] = load(ARGV[4])
return results`);

/** ARGV: the last position, and the header's version. */
export const TRIM: Script = streamScript(`${UNLESS_OUTDATED}${READER}
if not hasHeader(ARGV[2]) then return 0 end
allowWhenFull()
local through, positions = tonumber(ARGV[1]), {}
addPositions(positions, '', math.max(0, through - ${STREAM_PAGE_MAX}), math.min(through, ${STREAM_PAGE_MAX}))
local old = read(positions, 0)
local offsets = offsetsIn(call('hget', TAIL, 'offsets'))
local lastAppend = call('hget', TAIL, 'append')
local function deleteIf(name, value) if call('get', name) == value then call('del', name) end end
for i = 1, #old, 2 do
  local position = old[i]
  local partition, offset, version, appendId, unique, id, key = string.match(old[i + 1], '^(%d+) (%d+) %d+ (%d+) (%S+) (.) (%S+) (%Z*)')
  partition, offset = tonumber(partition), tonumber(offset)
  call('hdel', bucketKey(tonumber(position)), position, 'b' .. position)
  if offset % PART == 0 or offset == offsets[partition + 1] then call('del', partKey(partition, floor((offset - 1) / PART))) end
  local oldest = call('zrange', named('keys', key), 0, 0)[1]
  call('lrem', named('key' .. (oldest or ''), key), 1, position)
  if oldest == position then call('zrem', named('keys', key), oldest) end
  if version ~= '0' then deleteIf(named('version', key), version) end
  if unique ~= '-' then call('del', named('id', id)) end
  if appendId ~= '-' then deleteIf(named('producer', string.sub(appendId, 1, 16)), string.sub(appendId, 17)) end
  if appendId == lastAppend then call('hdel', TAIL, 'append') end
end
return 1`);

/** ARGV: the head, and the header's version. */
export const REMOVE: Script = streamScript(`
if (call('hget', TAIL, 'head') or '0') ~= ARGV[1] or not hasHeader(ARGV[2]) then return 0 end
call('hdel', RECORDS, '0 header')
return call('del', TAIL)`);

/** KEYS: the list of streams. ARGV: the stream. */
export const UNLIST: Script = scriptOf(`return redis.call('hdel', KEYS[1], ARGV[1])`);

/**
 * KEYS: the reminders, a sorted set. ARGV: the time, the stream, and 1 to add it. The deletion lets a full server add.
 */
export const REMIND: Script = scriptOf(`
local member = ARGV[1] .. ' ' .. ARGV[2]
redis.call('zrem', KEYS[1], member)
return ARGV[3] == '1' and redis.call('zadd', KEYS[1], ARGV[1], member) or 0`);

/** KEYS: the reminders. Returns the time, and the earliest members. */
export const REMINDERS: Script = scriptOf(`
local time = redis.call('time')
return {string.format('%d', time[1] * 1000 + math.floor(time[2] / 1000)), unpack(redis.call('zrange', KEYS[1], 0, ${STREAM_REMINDERS_MAX - 1}))}`);

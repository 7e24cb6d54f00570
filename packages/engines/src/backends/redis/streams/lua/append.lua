-- ARGV: the wake-up channel, the stream, the append's id, the id that it follows, the partition count, whether it is
-- versioned, the expected version, JSON with each event's hash, key and unique id or false, JSON with the fingerprints
-- by id, and each event's text and large body. Returns `stored`, `created`, a refusal, JSON with the used ids, or the
-- version that conflicts. These precede the first write, and a full server refuses only that write. Its wake-up has the
-- partition and offset of its last event.
--
-- Needs basics.lua, writer.lua.

if isOutdated() then return OUTDATED end

local id, follows, expected = ARGV[3], ARGV[4], tonumber(ARGV[7])
local head, time, stored, isVersioned, previous =
  unpack(call('hmget', TAIL, 'head', 'time', 'offsets', 'versioned', 'append'))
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
local offsetsJson = format(FORMAT_TAG .. '[%d' .. string.rep(',%d', count - 1) .. ']', unpack(offsets))
call('hset', TAIL, 'head', format('%d', head), 'time', time, 'offsets', offsetsJson, 'append', id)
-- If this user may not publish, consumers poll.
redis.pcall('publish', ARGV[1], ARGV[2] .. '\0' .. format('%d %d', partition, offsets[partition + 1]))
return stored and 'stored' or 'created'

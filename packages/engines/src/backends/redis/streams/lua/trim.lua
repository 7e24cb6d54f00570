-- ARGV: the last position, and the header's version.
--
-- Needs basics.lua, reader.lua, and from TypeScript: STREAM_PAGE_MAX.

if isOutdated() then return OUTDATED end

if not hasHeader(ARGV[2]) then return 0 end
allowWhenFull()
local through, positions = tonumber(ARGV[1]), {}
addPositions(positions, '', math.max(0, through - STREAM_PAGE_MAX), math.min(through, STREAM_PAGE_MAX))
local old = read(positions, 0)
local offsets = offsetsIn(call('hget', TAIL, 'offsets'))
local lastAppend = call('hget', TAIL, 'append')
local function deleteIf(name, value) if call('get', name) == value then call('del', name) end end
for i = 1, #old, 2 do
  local position = old[i]
  local partition, offset, version, appendId, unique, id, key =
    string.match(old[i + 1], '^(%d+) (%d+) %d+ (%d+) (%S+) (.) (%S+) (%Z*)')
  partition, offset = tonumber(partition), tonumber(offset)
  call('hdel', bucketKey(tonumber(position)), position, 'b' .. position)
  if offset % PART == 0 or offset == offsets[partition + 1] then
    call('del', partKey(partition, floor((offset - 1) / PART)))
  end
  local oldest = call('zrange', named('keys', key), 0, 0)[1]
  call('lrem', named('key' .. (oldest or ''), key), 1, position)
  if oldest == position then call('zrem', named('keys', key), oldest) end
  if version ~= '0' then deleteIf(named('version', key), version) end
  if unique ~= '-' then call('del', named('id', id)) end
  if appendId ~= '-' then deleteIf(named('producer', string.sub(appendId, 1, 16)), string.sub(appendId, 17)) end
  if appendId == lastAppend then call('hdel', TAIL, 'append') end
end
return 1

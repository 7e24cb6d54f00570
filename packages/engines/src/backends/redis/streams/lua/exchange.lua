-- ARGV: the wake-up channel or nothing, the stream, the header's version or nothing, the selections, and each write's
-- field, expected version, text, and range to read. Returns a list with 0, 1 or the result of read.lua for each write,
-- and then the text of `load`.
--
-- Needs basics.lua, reader.lua, loader.lua, and from TypeScript: STREAM_READ_MAX_BYTES.

allowWhenFull()
local results, size, mayWrite = {}, 0, ARGV[3] == '' or hasHeader(ARGV[3])
for i = 5, #ARGV, 4 do
  local isExpected = mayWrite and string.match(call('hget', RECORDS, ARGV[i]) or '0', '^%d+') == ARGV[i + 1]
  if isExpected and ARGV[i + 2] == '' then call('hdel', RECORDS, ARGV[i])
  elseif isExpected then call('hset', RECORDS, ARGV[i], ARGV[i + 2]) end
  local result = isExpected and '1' or '0'
  if isExpected and ARGV[i + 3] ~= '' and size < STREAM_READ_MAX_BYTES then
    local positions, partition, after, limit = {}, string.match(ARGV[i + 3], '^(%d*) (%d+) (%d+)$')
    addPositions(positions, partition, tonumber(after), tonumber(limit))
    local reply, bodies, readSize = read(positions, STREAM_READ_MAX_BYTES)
    if #reply > 0 then result, size = {table.concat(reply, '\0'), unpack(bodies)}, size + readSize end
  end
  results[#results + 1] = result
end
if ARGV[1] ~= '' then redis.pcall('publish', ARGV[1], ARGV[2]) end
results[#results + 1] = load(ARGV[4])
return results

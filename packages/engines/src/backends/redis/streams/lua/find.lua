-- ARGV: the key, `beyond`, `limit`, and 1 to go backwards. Returns the positions, separated by commas.
--
-- Needs basics.lua.

if isOutdated() then return OUTDATED end

local key, beyond, limit, step = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3]), ARGV[4] == '1' and -1 or 1
local directory, found = named('keys', key), {}
-- Only the oldest of the renamed lists can have fewer positions than a page.
local lists = call('zrangebyscore', directory, ARGV[2], '+inf', 'limit', 0, step == 1 and 2 or 1)
lists[#lists + 1] = ''
if step == -1 then
  lists = {lists[1], unpack(call('zrevrangebyscore', directory, '(' .. ARGV[2], '-inf', 'limit', 0, 1))}
end
for _, last in ipairs(lists) do
  local positions = call('lrange', named('key' .. last, key), 0, -1)
  for i = step == 1 and 1 or #positions, step == 1 and #positions or 1, step do
    if (tonumber(positions[i]) - beyond) * step > 0 then found[#found + 1] = positions[i] end
    if #found == limit then return table.concat(found, ',') end
  end
end
return table.concat(found, ',')

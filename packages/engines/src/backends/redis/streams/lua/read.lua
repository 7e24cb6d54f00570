-- ARGV: `sizeMax`, and each range's partition or nothing, `after` and `limit`. Returns one text and the large bodies.
--
-- Needs basics.lua, reader.lua.

if isOutdated() then return OUTDATED end

local positions = {}
for i = 2, #ARGV, 3 do addPositions(positions, ARGV[i], tonumber(ARGV[i + 1]), tonumber(ARGV[i + 2])) end
local reply, bodies = read(positions, tonumber(ARGV[1]))
return {table.concat(reply, '\0'), unpack(bodies)}

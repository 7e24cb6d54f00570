-- ARGV: the selections as JSON.
--
-- Needs basics.lua, loader.lua.

if isOutdated() then return OUTDATED end

return load(ARGV[1])

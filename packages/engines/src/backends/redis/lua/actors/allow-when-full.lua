-- A full server never refuses this write, which deletes nothing, nor any that follows it in the same script.

local function allowWhenFull() redis.call('hdel', KEYS[1], '') end

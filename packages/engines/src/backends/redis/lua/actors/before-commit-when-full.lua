-- A full server must accept removals, or it could not be drained. A removed actor leaves a small row of receipts. So
-- this lets commits through that add no row, and make none larger than it is or than `SMALL_BYTES`. commit.lua follows
-- it.
--
-- Needs allow-when-full.lua, and from TypeScript: SMALL_BYTES.

local from, grows = 1, false
while from < #ARGV do
  local following = from + 4 + 3 * tonumber(ARGV[from + 3])
  for i = from + 4, following - 1, 3 do
    local stored = redis.call('hstrlen', KEYS[2], ARGV[i])
    grows = grows or #ARGV[i + 1] > (stored > 0 and math.max(stored, SMALL_BYTES) or 0)
  end
  from = following
end
if not grows then allowWhenFull() end

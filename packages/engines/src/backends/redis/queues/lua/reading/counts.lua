-- Counts the jobs in each state, in logarithmic time.
--
-- Needs the library.

local function count(stage) return redis.call('zcard', STAGE[stage]) end
local due = redis.call('zcount', STAGE.delayed, '-inf', now)
return cjson.encode({
  waiting = count('ready') + count('suspect') + count('versioned') + count('blocked') + due,
  delayed = count('delayed') - due,
  running = count('running'), completed = count('completed'), dead = count('dead'), cancelled = count('cancelled'),
  isPaused = paused ~= false})

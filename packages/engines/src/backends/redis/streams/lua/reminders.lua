-- KEYS: the reminders. Returns the time, and the earliest members.
--
-- Needs these from TypeScript: STREAM_REMINDERS_MAX.

local time = redis.call('time')
return {
  string.format('%d', time[1] * 1000 + math.floor(time[2] / 1000)),
  unpack(redis.call('zrange', KEYS[1], 0, STREAM_REMINDERS_MAX - 1)),
}

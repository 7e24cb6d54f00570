-- `now` is in microseconds.

local time = redis.call('time')
local now = time[1] * 1000000 + time[2]

-- Returns the server's time in milliseconds. KEYS: any key, which selects the node in a cluster.

local time = redis.call('time')
return string.format('%.0f', time[1] * 1000 + time[2] / 1000)

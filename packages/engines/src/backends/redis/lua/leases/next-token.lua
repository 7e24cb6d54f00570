-- `grown` issues the next token: the last one plus 1, or the time in microseconds if that is greater, so tokens
-- increase even after data loss. It is usually the time, which then needs one write and no formatting. `tostring` would
-- lose digits. This form is exact until the year 2255.

local function grown(key)
  local time = redis.call('time')
  local next = time[1] .. string.sub('00000' .. time[2], -6)
  local last = tonumber(redis.call('getset', key, next) or '0')
  if last < tonumber(next) then return next end
  next = string.format('%.0f', last + 1)
  redis.call('set', key, next)
  return next
end

-- Defines `read`, which returns the position and the value of each event in one list, the large bodies in another, and
-- their size.
--
-- Needs basics.lua.

local function addPositions(positions, partition, after, limit)
  local n = #positions
  if partition == '' then
    for i = 1, limit do positions[n + i] = format('%d', after + i) end
    return
  end
  for index = floor(after / PART), floor((after + limit - 1) / PART) do
    local from, to = math.max(0, after - index * PART), math.min(PART, after + limit - index * PART)
    local text = call('getrange', partKey(tonumber(partition), index), from * WIDTH, to * WIDTH - 1)
    for digits in string.gmatch(text, '(%d+) *') do
      n = n + 1
      positions[n] = digits
    end
  end
end
local function read(positions, sizeMax)
  local reply, bodies, size, from, n = {}, {}, 0, 1, 0
  while positions[from] do
    -- It fetches a few at a time, so that little is loaded in vain.
    local low, to = positions[from] - positions[from] % BUCKET, from
    while to - from < 63 and positions[to + 1] do
      local distance = positions[to + 1] - low
      if distance < 0 or distance >= BUCKET then break end
      to = to + 1
    end
    local bucket = bucketKey(low)
    local values = call('hmget', bucket, unpack(positions, from, to))
    for i = from, to do
      local value = values[i - from + 1]
      if value then
        if sizeMax == 0 then value = string.match(value, '^%Z*%z%Z*%z')
        else
          local body = byte(value, -1) == 0 and 'b' .. positions[i]
          size = size + (body and call('hstrlen', bucket, body) or #value)
          if n > 0 and size > sizeMax then return reply, bodies, size end
          if body then bodies[#bodies + 1] = call('hget', bucket, body) end
        end
        reply[n + 1], reply[n + 2], n = positions[i], value, n + 2
      end
    end
    from = to + 1
  end
  return reply, bodies, size
end

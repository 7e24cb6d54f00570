-- Defines `add`, which takes events in the order of their positions, and `flush`, which stores what `add` has held
-- back. `fields` is the text between the offset and `<unique>`. A large body is passed as `body` instead of in `text`.
--
-- Lua spends most of its time on creating tables and strings. So one table serves every bucket, and a partition's
-- positions are collected in a short string. `RUN` divides `PART`, so that such a run never spans two keys.
--
-- Needs basics.lua.

local min = math.min
local RUN, bucket, filled, latest, runs, firsts, keys, padding = 32, {}, 0, 0, {}, {}, {}, ''
local function flushBucket()
  if filled > 0 then call('hset', bucketKey(latest), unpack(bucket, 1, filled)) end
  filled = 0
end
local function flushRun(partition)
  local at = firsts[partition]
  call('setrange', partKey(partition, (at - at % PART) / PART), format('%d', at % PART * WIDTH), runs[partition])
  runs[partition] = nil
end
local function add(position, partition, offset, fields, text, key, body)
  if position % BUCKET == 0 then flushBucket() end
  local field = format('%d', position)
  if body then bucket[filled + 1], bucket[filled + 2], filled = 'b' .. field, body, filled + 2 end
  bucket[filled + 1], bucket[filled + 2] = field, format('%d %d', partition, offset) .. fields .. text
  filled, latest = filled + 2, position
  if #field + #padding ~= WIDTH then padding = string.rep(' ', WIDTH - #field) end
  local run, list = runs[partition], keys[key]
  if not run then run, firsts[partition] = '', offset - 1 end
  runs[partition] = run .. field .. padding
  if offset % RUN == 0 then flushRun(partition) end
  if list then list[#list + 1] = field else keys[key] = {field} end
end
local function flush()
  flushBucket()
  for partition in pairs(runs) do flushRun(partition) end
  for key, list in pairs(keys) do
    local name = named('key', key)
    for from = 1, #list, LIST_MAX do
      local to = min(#list, from + LIST_MAX - 1)
      if call('rpush', name, unpack(list, from, to)) >= LIST_MAX then
        call('rename', name, named('key' .. list[to], key))
        call('zadd', named('keys', key), list[to], list[to])
      end
    end
  end
end

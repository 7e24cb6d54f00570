-- The start of every script of a stream. KEYS is the result of `streamKeys`, and `layout.ts` has the stored format.
--
-- Needs these from TypeScript: FORMAT_TAG, OUTDATED, TAGGED_FORMAT.

local TAIL, OLD_EVENTS, OLD_ORDER, OLD_APPENDS, RECORDS = unpack(KEYS)
local BASE, BUCKET, PART, WIDTH, LIST_MAX = string.sub(TAIL, 1, -5), 256, 1024, 16, 1024
local format, find, byte, floor, call, unpack = string.format, string.find, string.byte, math.floor, redis.call, unpack

local function nowMs()
  local time = call('time')
  return time[1] * 1000 + floor(time[2] / 1000)
end

-- A full server refuses a script only until its first write, and never refuses a deletion. Consumers must go on.
local function allowWhenFull() call('hdel', TAIL, '') end

-- Takes the stored text or false. It ends the script if the stream has a later format.
local function offsetsIn(text)
  local version, json = string.match(text or '[]', '^v?(%d*)(.*)$')
  if (tonumber(version) or 0) > TAGGED_FORMAT then
    error({err = 'FORMAT this stream was written by a newer release of Quorate: upgrade this process'})
  end
  return cjson.decode(json)
end

local function zeros(count) return FORMAT_TAG .. '[' .. string.rep('0,', count - 1) .. '0]' end

local function isOutdated() return call('exists', OLD_ORDER) == 1 end

local function bucketKey(position) return format('%sevents:%d', BASE, floor(position / BUCKET)) end

local function partKey(partition, index) return format('%spart:%d:%d', BASE, partition, index) end

-- Without a brace in the text, the key cannot be one of another stream.
local function named(kind, text)
  return BASE .. kind .. ':' .. (find(text, '[%%}]') and string.gsub(text, '[%%}]', {['%'] = '%25', ['}'] = '%7D'})
    or text)
end

local function hasHeader(version) return string.match(call('hget', RECORDS, '0 header') or '0', '^%d+') == version end

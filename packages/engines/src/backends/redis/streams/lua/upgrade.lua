-- Moves the oldest events of format 1, as many as take a few milliseconds. Returns 1 if more are left.
--
-- Needs basics.lua, writer.lua, and from TypeScript: SMALL_BODY_LENGTH, STREAM_PAGE_MAX, STREAM_READ_MAX_BYTES.

allowWhenFull()
local head, size, moved = tonumber(call('hget', TAIL, 'head')) or 0, 0, {}
for position = head - call('hlen', OLD_ORDER) + 1, head do
  local entry = call('hget', OLD_ORDER, format('%d', position))
  local field, partition, offset, appendId = string.match(entry, '^((%d+) (%d+)) ?(.*)$')
  local time, text = string.match(call('hget', OLD_EVENTS, field), '^%d+ (%d+) (.*)$')
  local start, body = string.match(text, '^(%Z*%z%Z*%z)(.*)$')
  if #body <= SMALL_BODY_LENGTH then start, body = text, nil end
  add(position, tonumber(partition), tonumber(offset), ' ' .. time .. ' 0 - ', '- ' .. start,
    string.match(text, '^%S+ (%Z*)'), body)
  moved[#moved + 1], size = {format('%d', position), field, appendId}, size + #text
  if #moved == STREAM_PAGE_MAX or size > STREAM_READ_MAX_BYTES then break end
end
flush()
for _, each in ipairs(moved) do
  call('hdel', OLD_ORDER, each[1])
  call('hdel', OLD_EVENTS, each[2])
  call('srem', OLD_APPENDS, each[3])
end
return call('exists', OLD_ORDER)

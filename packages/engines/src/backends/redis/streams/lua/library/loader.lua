-- Defines `load`, which returns one text with the time, the counters, and the field and value of each record.
--
-- Needs basics.lua.

local function load(selections)
  local head, offsets, isVersioned = unpack(call('hmget', TAIL, 'head', 'offsets', 'versioned'))
  local reply = {format('%d', nowMs()), head or '0', offsets or '[]', isVersioned or '0'}
  for _, wanted in ipairs(cjson.decode(selections)) do
    local fields, known = {}, format('%d ', wanted.known or 0)
    if wanted.slots then
      for i, slot in ipairs(wanted.slots) do fields[i] = format('%d ', slot) .. wanted.set end
    else
      for slot = 0, #offsetsIn(offsets) do fields[slot + 1] = format('%d ', slot) .. wanted.set end
    end
    for i, value in ipairs(#fields > 0 and call('hmget', RECORDS, unpack(fields)) or {}) do
      if value then
        reply[#reply + 1] = fields[i]
        reply[#reply + 1] = string.sub(value, 1, #known) == known and known or value
      end
    end
  end
  return table.concat(reply, '\0')
end

-- Needs encode-job.lua.

local OPENING_BRACE = 123
local byte, unpackHeader = string.byte, struct.unpack

local function decodeJob(record)
  -- A record of format 1 is a JSON object, and stays one until its job changes.
  if byte(record) == OPENING_BRACE then return cjson.decode(record) end
  local stage, ref, claim, added, due, started, size, attempt, limit, turn, listed, key, rest =
    unpackHeader(HEADER, record)
  local job = {stage = stage, ref = ref, claim = claim ~= '' and claim or nil, added = added, due = due,
    started = started > 0 and started or nil, size = size, attempt = attempt}
  if limit > 0 then
    job.key, job.limit = key, limit
    job.turn, job.listed = turn ~= '' and turn or nil, listed == 1 or nil
  end
  if rest <= #record then
    for name, value in next, (cmsgpack.unpack(string.sub(record, rest))) do job[name] = value end
  end
  return job
end

-- Encodes a `JobRecord` of `layout.ts`. A record is a binary header with the commonest fields, followed by a
-- MessagePack map if the job has others. See docs/internals/queues.md#redis.

local IN_HEADER = {
  stage = true, ref = true, claim = true, added = true, due = true, started = true,
  size = true, attempt = true, limit = true, turn = true, listed = true, key = true,
}
-- The `struct` format of the header, little-endian: `s` is a zero-terminated string, `d` a double, `i4` an integer and
-- `B` a byte. The final `i4c0` is the length of the job's key, followed by that key. Unset fields are empty or zero.
local HEADER = '<sssdddi4i4i4sBi4c0'
local pack = struct.pack

local function encodeJob(job)
  local key = job.key or ''
  local header = pack(HEADER, job.stage, job.ref, job.claim or '', job.added, job.due, job.started or 0,
    job.size, job.attempt or 0, job.limit or 0, job.turn or '', job.listed and 1 or 0, #key, key)
  local others
  for name, value in next, job do
    if not IN_HEADER[name] then
      others = others or {}
      others[name] = value
    end
  end
  return others and header .. cmsgpack.pack(others) or header
end

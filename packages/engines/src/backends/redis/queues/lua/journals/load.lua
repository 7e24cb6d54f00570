-- Input: the reads. Returns pairs of the index of a read and a record. A pair without a record ends a full page.
--
-- Needs the library, input-jobs.lua, and from TypeScript: PAGE_MAX_BYTES, PAGE_RECORDS_MAX.

local rows, size = {}, 0
for i, job in ipairs(jobs) do
  local read = input[i]
  local last = (job and job[read.list] or 0) - 1
  if read.limit then last = math.min(last, read.from + read.limit - 1) end
  for position = math.max(read.from < 0 and last or read.from, job and job[read.list .. 'From'] or 0), last do
    if #rows == PAGE_RECORDS_MAX or size >= PAGE_MAX_BYTES then
      rows[#rows + 1] = {i - 1}
      return reply(rows)
    end
    -- An entry of an unknown kind stops the run, which must not repeat steps that it has recorded.
    local record = readField(LISTS, recordField(read.id, read.list, position)) or '[{"kind":"evicted by Redis"}]'
    rows[#rows + 1], size = {i - 1, attach(record)}, size + #record
  end
end
return rows[1] and reply(rows) or '[]'

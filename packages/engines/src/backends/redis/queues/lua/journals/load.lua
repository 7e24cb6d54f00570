-- Reads one page of journal, inbox or output records. Input: a list of `JournalRead`. Returns pairs of a read's index
-- and a record. If the page is full, its last pair has only the index of the unfinished read.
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
    -- If Redis has evicted the record, an entry of an unknown kind takes its place. That stops the workflow run, which
    -- would otherwise repeat steps that it had recorded.
    local record = readField(LISTS, recordField(read.id, read.list, position)) or '[{"kind":"evicted by Redis"}]'
    rows[#rows + 1], size = {i - 1, attach(record)}, size + #record
  end
end
return rows[1] and reply(rows) or '[]'

-- Needs the library.

-- Returns a job's entry for a reply, and the size of the payload and result that the entry includes.
local function describe(job)
  local id = idOf(job.ref)
  if input.valueMaxBytes
      and math.max(job.size, redis.call('hstrlen', keyOf(RESULTS, id), id)) > input.valueMaxBytes then
    return {job = job, data = 'null', isAbridged = true}, 0
  end
  local data, result = readField(DATA, id) or 'null', readField(RESULTS, id) or nil
  return {job = job, data = attach(data), result = attach(result)}, #data + #(result or '')
end

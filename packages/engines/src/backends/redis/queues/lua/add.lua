-- Adds jobs. Input: the jobs. A job with `isProbe` is handled if it is a duplicate, but is never stored.
--
-- Returns `isNew`, whether the queue is new, and `twins`. That maps the id of each duplicate to the id of the existing
-- job, or to false if a named job already exists.
--
-- It stores nothing and returns `isStopping` if a job would replace a cancelled job that is still running. Likewise, it
-- returns `used` if ids are in use with other fingerprints.
--
-- Needs the library, deletion.lua.

local existing, twins, cancelled, used = load(map(input, function(new) return new.id end)), {}, {}, {}
for i, new in ipairs(input) do
  local identity =
    FORWARDS and not new.isProbe and (new.named and 'id ' .. new.id or new.dedupe and 'dedupe ' .. new.dedupe)
  if identity and redis.call('hexists', FORWARDS, identity) == 1 then
    return redis.error_reply('FORWARDED to another shard')
  end
  local job = new.replacesCancelled and existing[i]
  if job and job.stage == 'running' and job.cancelling then return cjson.encode({isStopping = true}) end
  if job and job.stage == 'cancelled' then cancelled[#cancelled + 1], existing[i] = job.ref, false end
  local stored = new.fingerprint and existing[i] and existing[i].fingerprint
  if stored and stored ~= new.fingerprint then used[new.id] = stored end
end
if next(used) then return cjson.encode({used = used}) end
if cancelled[1] then
  -- This write changes nothing, but makes a server that is out of memory refuse the new jobs. Redis checks its memory
  -- only at a script's first write, and would accept the deletion below.
  redis.call('hset', META, 'position', position)
  delete('cancelled', cancelled)
end
for i, new in ipairs(input) do
  local data, due = textOf(new.data), math.max(now + (new.delay or 0), new.runAt or 0)
  local twinId = not existing[i] and new.dedupe and redis.call('hget', DEDUPE, new.dedupe)
  local twin = twinId and load({twinId})[1]
  if twin then
    twins[new.id] = twinId
    if new.replaces then
      write(DATA, twinId, data)
      twin.size, twin.options = #data, new.options
      local latest = new.waitMax and twin.added + new.waitMax or math.huge
      if latest <= now and twin.stage ~= 'delayed' then changed[twin] = true
      else schedule(twin, math.min(due, math.max(latest, now))) end
    end
  elseif existing[i] then
    if new.named then twins[new.id] = false end
  elseif not new.isProbe then
    local seq = nextPosition()
    local job = {ref = string.format(SEQ_FORMAT, seq) .. new.id, added = now, size = #data,
      priority = new.priority, options = new.options, key = new.key, limit = new.limit, dedupe = new.dedupe,
      version = new.version, named = new.named, fingerprint = new.fingerprint}
    loaded[new.id] = job
    if new.terms then setTerms(job, new.terms) end
    write(DATA, new.id, data)
    if new.dedupe then write(DEDUPE, new.dedupe, new.id) end
    schedule(job, due, seq)
  end
end
if not format and position > 0 then create() end
commit()
return cjson.encode({isNew = not format, twins = next(twins) and twins})

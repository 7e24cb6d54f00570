-- Lists the unfinished jobs or the dead letters of a key. Input: `key`, `isDead`, `limit`, and the ref `after` which to
-- start. Returns their refs.
--
-- A queue from an earlier release lacks these entries in `lines`. Each call then adds them for one page of jobs and
-- returns null, and the caller repeats it until it gets a list.
--
-- Needs the library.

local isListed, cursor = unpack(redis.call('hmget', META, 'listed', 'listing'))
if format and not isListed then
  allowWhenFull()
  local page, ids = redis.call('hscan', JOBS, cursor or '0', 'count', 1000), {}
  for i = 1, #page[2], 2 do ids[#ids + 1] = page[2][i] end
  for _, job in ipairs(load(ids)) do
    if job.key and not job.listed and not hasEnded(job) then setListed(job, true) end
  end
  write(META, 'listing', page[1] ~= '0' and page[1])
  write(META, 'listed', page[1] == '0' and '1')
  flush()
  return 'null'
end
if input.isDead and isListed == '1' then
  allowWhenFull()
  local page, ids = redis.call('zscan', STAGE.dead, cursor or '0', 'count', 1000), {}
  for i = 1, #page[2], 2 do ids[#ids + 1] = idOf(page[2][i]) end
  for _, job in ipairs(load(ids)) do
    if job and job.key then listAsDead(job, true) end
  end
  write(META, 'listing', page[1] ~= '0' and page[1])
  if page[1] == '0' then write(META, 'listed', '2') end
  flush()
  return 'null'
end
local prefix = (input.isDead and '?' or '!') .. lineOf(input.key)
local members = input.isDead
  and redis.call('zrevrangebylex', LINES, '(' .. prefix .. (input.after or 'g'), '(' .. prefix, 'limit', 0, input.limit)
  or redis.call('zrangebylex', LINES, '(' .. prefix .. (input.after or ''), '(' .. prefix .. 'g', 'limit', 0,
    input.limit)
return members[1] and cjson.encode(map(members, function(member) return string.sub(member, #prefix + 1) end)) or '[]'

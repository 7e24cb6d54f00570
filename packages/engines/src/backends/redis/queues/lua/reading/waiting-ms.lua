-- Returns for how long the longest-waiting job has been due. It looks at the first job of each stage and priority.
--
-- Needs the library.

local since = math.min(now, firstScore('delayed') or now)
for _, stage in ipairs({'blocked', 'suspect', 'ready', 'versioned'}) do
  local from = '-inf'
  while true do
    local ref, score = unpack(redis.call('zrangebyscore', STAGE[stage], from, '+inf', 'withscores', 'limit', 0, 1))
    if not ref then break end
    local job = load({idOf(ref)})[1]
    if job then since = math.min(since, job.due) end
    from = (math.floor(score / PRIORITY_WEIGHT) + 1) * PRIORITY_WEIGHT
  end
end
return now - since

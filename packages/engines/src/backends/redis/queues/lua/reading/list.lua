-- Lists one page of jobs. Input:
--
-- - `stages`: the stages to read, in order.
-- - `isDue`: whether to take the jobs of `delayed` that are due, or those that are not.
-- - `since`, `before`: optional bounds of the score.
-- - `after`: the score and ref after which to start.
-- - `holdsKey`: whether to leave out the jobs without a slot. They still count towards the limit.
-- - `isLatestFirst`, `limit` and `valueMaxBytes`.
--
-- Returns the server's time as `now`, the jobs as `found`, and the cursor `next`.
--
-- Needs the library, describe.lua, and from TypeScript: CLAIM_MAX_BYTES.

-- Counts the members of the sorted set `key` that precede `after`, which has the `score` and `ref` of a member. With
-- `includes`, that member counts too. It uses a binary search instead of `zrank`, because the member may have been
-- removed.
local function rankOf(key, after, includes)
  local low, high =
    redis.call('zcount', key, '-inf', '(' .. after.score), redis.call('zcount', key, '-inf', after.score)
  while low < high do
    local middle = math.floor((low + high) / 2)
    local member = redis.call('zrange', key, middle, middle)[1]
    if seqOf({ref = member}) < seqOf(after) + (includes and 1 or 0) then low = middle + 1 else high = middle end
  end
  return low
end

local found, read, size, last, after = {}, 0, 0, nil, input.after
for _, stage in ipairs(input.stages) do
  local key = STAGE[stage]
  local total = redis.call('zcard', key)
  local from, to = 0, total
  if stage == 'delayed' then
    local due = redis.call('zcount', key, '-inf', now)
    if input.isDue then to = due else from = due end
  end
  if input.since then from = redis.call('zcount', key, '-inf', '(' .. input.since) end
  if input.before then to = redis.call('zcount', key, '-inf', '(' .. input.before) end
  if after and input.isLatestFirst then to = math.min(to, rankOf(key, after, false))
  elseif after then from = math.max(from, rankOf(key, after, true)) end
  if input.isLatestFirst then from, to = total - to, total - from end
  after, to = nil, math.min(to, from + input.limit + 1 - read)
  local page =
    from < to and redis.call(input.isLatestFirst and 'zrevrange' or 'zrange', key, from, to - 1, 'withscores') or {}
  for i = 1, #page, 2 do
    if read == input.limit or size > CLAIM_MAX_BYTES then
      return reply({now = now, found = found[1] and found, next = last})
    end
    local job = load({idOf(page[i])})[1]
    if job and (job.turn == 'slot' or not input.holdsKey) then
      local entry, valuesSize = describe(job)
      found[#found + 1], size = entry, size + valuesSize + #(job.options or '') + #(job.progress or '')
    end
    if job then read, last = read + 1, stage .. ' ' .. page[i + 1] .. ' ' .. page[i] end
  end
end
return reply({now = now, found = found[1] and found})

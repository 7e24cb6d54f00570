-- KEYS: fences, rows, then the due times of each commit's shard. ARGV: for each commit its shard, the fence before and
-- after, and the number of writes, followed by the key, value and due time of each. An empty value deletes the row. A
-- due time is '' to leave it unchanged, and '-' to remove it.
--
-- The fence is written first. A full server refuses only a script's first write, so it cannot stop a commit halfway.

local results, at = {}, 1
for commit = 1, #KEYS - 2 do
  local shard, after, due = ARGV[at], ARGV[at + 2], KEYS[commit + 2]
  local fence = redis.call('hget', KEYS[1], shard)
  local following = at + 4 + 3 * tonumber(ARGV[at + 3])
  if fence == ARGV[at + 1] then
    fence = after
    redis.call('hset', KEYS[1], shard, after)
    for i = at + 4, following - 1, 3 do
      if ARGV[i + 1] == '' then
        redis.call('hdel', KEYS[2], ARGV[i])
      else
        redis.call('hset', KEYS[2], ARGV[i], ARGV[i + 1])
      end
      if ARGV[i + 2] == '-' then redis.call('zrem', due, ARGV[i])
      elseif ARGV[i + 2] ~= '' then redis.call('zadd', due, ARGV[i + 2], ARGV[i]) end
    end
  end
  results[commit] = fence == after and 1 or 0
  at = following
end
return results

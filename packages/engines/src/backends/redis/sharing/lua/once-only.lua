-- Applies a write once, although a client may resend it. The last of KEYS holds the writer's sequence numbers, and the
-- last two ARGV come from `Writer.numbered`.

-- Longer than a client keeps resending.
local KEPT_MS = 600000

local numbers, number, oldest = KEYS[#KEYS], ARGV[#ARGV - 1], ARGV[#ARGV]
local floor = tonumber(redis.call('zscore', numbers, 'floor') or 0)

-- Returns the result of the earlier execution, 1 or 0, or nothing if this is the first.
local function earlierResult()
  if tonumber(number) < floor or redis.call('zscore', numbers, number) then return 1 end
  if redis.call('zscore', numbers, '-' .. number) then return 0 end
end

-- `call` is `redis.call`, or `redis.pcall` in a script that must not fail on a server that accepts no writes.
local function remember(call, result)
  call('zadd', numbers, number, result == 0 and '-' .. number or number)
  if tonumber(oldest) > floor then
    call('zadd', numbers, oldest, 'floor')
    call('zremrangebyscore', numbers, '-inf', '(' .. oldest)
  end
  call('pexpire', numbers, KEPT_MS)
end

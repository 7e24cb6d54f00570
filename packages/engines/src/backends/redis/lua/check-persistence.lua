-- KEYS: the verdict, then keys that show earlier use. ARGV: `work` if work is about to be stored. Returns `missing` if
-- the server is unsafe. That verdict is stored, because locks may fill the prefix before the first job is added. It is
-- checked again each time, whereas `ok` is final.

local verdict = redis.call('get', KEYS[1])
if verdict == 'ok' or not verdict and redis.call('exists', unpack(KEYS, 2)) > 0 then return 'ok' end
local function reports(section, field)
  local info = redis.pcall('info', section)
  return type(info) == 'string' and string.find(info, field, 1, true)
end
local isMissing = reports('persistence', 'aof_enabled:0') and reports('replication', 'connected_slaves:0')
  and reports('replication', 'role:master')
verdict = isMissing and 'missing' or 'ok'
if isMissing or ARGV[1] == 'work' then redis.pcall('set', KEYS[1], verdict) end
return verdict

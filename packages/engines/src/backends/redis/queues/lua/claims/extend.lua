-- Renews claims. Input: `claims` and `ttlMs`. Returns the job ids `lost` and `cancelled`.
--
-- Needs the library, fence.lua.

allowWhenFull()
local lost, cancelled = {}, {}
for i, job in ipairs(load(map(input.claims, function(claim) return claim.id end))) do
  local claim = input.claims[i]
  if fence(job, claim) then
    renew(job, input.ttlMs)
    if job.cancelling then cancelled[#cancelled + 1] = claim.id end
  else lost[#lost + 1] = claim.id end
end
flush()
return cjson.encode({lost = lost[1] and lost, cancelled = cancelled[1] and cancelled})

-- Reads jobs. Input: `ids` and `valueMaxBytes`. Returns the server's time as `now`, and the jobs as `found`.
--
-- Needs the library, describe.lua.

local found = {}
for _, job in ipairs(load(input.ids)) do found[#found + 1] = job and job.stage ~= 'expired' and describe(job) or nil end
return reply({now = now, found = found[1] and found})

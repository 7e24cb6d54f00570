-- Adds existing jobs to the search index. Input: for each job its `id`, `terms` and `phase`, and whether it
-- `isCancelled`.
--
-- Needs the library.

allowWhenFull()
for i, job in ipairs(load(map(input, function(each) return each.id end))) do
  local new = input[i]
  if job and not job.terms and job.stage ~= 'expired' and (job.stage == 'cancelled') == new.isCancelled then
    setTerms(job, new.terms)
    setPhase(job, new.isCancelled and new.phase or hasEnded(job) and job.stage or 'open')
    changed[job] = true
  end
end
flush()
return 0

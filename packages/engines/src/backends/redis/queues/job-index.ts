/** The scripts of the index of jobs, which is the sorted set `terms`. */
import { type Script, scriptOf } from '../client.ts';
import { LIBRARY } from './library.ts';

/** Input: a `KeyRange` and a `limit`. Returns the keys. */
export const SEARCH: Script = scriptOf(`${LIBRARY}
local from, to = '[' .. input.from, '(' .. input.to
local keys = input.isReversed and redis.call('zrevrangebylex', TERMS, to, from, 'limit', 0, input.limit)
  or redis.call('zrangebylex', TERMS, from, to, 'limit', 0, input.limit)
return keys[1] and cjson.encode(keys) or '[]'`);

/** Input: a `KeyRange`. */
export const COUNT: Script = scriptOf(`${LIBRARY}
return redis.call('zlexcount', TERMS, '[' .. input.from, '(' .. input.to)`);

/** Input: for each job its `id`, its `terms` and `phase`, and whether it `isCancelled`. */
export const ADD_TO_INDEX: Script = scriptOf(`${LIBRARY}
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
return 0`);

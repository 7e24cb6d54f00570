/**
 * The scripts of journals, inboxes and outputs. The hash `lists` has their records, and a job's record has their
 * lengths.
 */

import { PAGE_MAX_BYTES, PAGE_RECORDS_MAX } from '../../support/journal-pages.ts';
import { type Script, scriptOf } from '../client.ts';
import { MEETS } from './condition.ts';
import { LIBRARY, OUTPUTS } from './library.ts';

const journalScript = (body: string): Script =>
  scriptOf(`${LIBRARY}
local jobs = load(map(input, function(each) return each.id end))
${body}`);

/** Input: the writes. Returns the length of each inbox, or -1. */
export const APPEND: Script = journalScript(`
allowWhenFull()
local lengths = {}
for i, job in ipairs(jobs) do
  local new = input[i]
  local isHeld = job and job.stage == 'running' and job.claim == new.claimId and not job.cancelling
  local follows = isHeld and new.position <= (job.journal or 0)
  if follows and new.lastRead then
    follows = readField(LISTS, recordField(new.id, 'inbox', new.lastRead.position)) == new.lastRead.record
  end
  if follows and new.position == (job.journal or 0) then
    write(LISTS, recordField(new.id, 'journal', new.position), textOf(new.record))
    job.journal, job.crashes, changed[job] = new.position + 1, nil, true
    if new.closesInbox then job.closed = true end
  end
  lengths[i] = follows and (job.inbox or 0) or -1
end
flush()
return cjson.encode(lengths)`);

/** Input: the writes. Returns whether each was accepted. */
export const APPEND_OUTPUT: Script = journalScript(`
allowWhenFull()
local accepted = {}
for i, job in ipairs(jobs) do
  local new = input[i]
  accepted[i] = job and job.stage == 'running' and job.claim == new.claimId and new.position <= (job.output or 0)
  if accepted[i] and new.position == (job.output or 0) then
    write(LISTS, recordField(new.id, 'output', new.position), textOf(new.record))
    job.output, changed[job] = new.position + 1, true
    dropRecords(job, 'output', new.dropBefore or 0)
  end
end
flush()
announce(ARGV[1] .. '${OUTPUTS}')
return cjson.encode(accepted)`);

/** Input: a list of one reopening. Returns 1 if the job was changed. */
export const REOPEN: Script = journalScript(`${MEETS}
local job, new = jobs[1], input[1]
if not meets(job, new.condition) or not hasEnded(job) or readField(DATA, new.id) ~= new.before then return 0 end
allowWhenFull()
write(DATA, new.id, new.data)
write(RESULTS, new.id, false)
job.size, job.version = #new.data, new.version ~= 0 and (new.version or job.version) or nil
job.attempt, job.crashes, job.error, job.cancelling, job.closed = nil, nil, nil, nil, nil
schedule(job, now)
commit()
return 1`);

/** Input: the writes. Returns their results. A full server accepts them, because runs need them to finish. */
export const POST: Script = journalScript(`${MEETS}
local function resultOf(job, signals)
  if not job then return 'ended' end
  local hasEnded = job.stage == 'completed' or job.stage == 'cancelled' or (signals and job.closed)
  if hasEnded and not (signals and signals.isLate) then return 'ended' end
  if signals and (job.signals or 0) + signals.count > signals.countMax then return 'full' end
  if signals and (job.signalBytes or 0) + signals.sizeBytes > signals.sizeMaxBytes then return 'full' end
  return job.stage == 'dead' and 'stuck' or 'stored'
end

allowWhenFull()
local results = {}
for i, job in ipairs(jobs) do
  local new = input[i]
  results[i] = resultOf(meets(job, new.condition) and job, new.signals)
  if results[i] == 'stored' or results[i] == 'stuck' then
    write(LISTS, recordField(new.id, 'inbox', job.inbox or 0), textOf(new.record))
    job.inbox, changed[job] = (job.inbox or 0) + 1, true
    if new.signals then
      job.signals = (job.signals or 0) + new.signals.count
      job.signalBytes = (job.signalBytes or 0) + new.signals.sizeBytes
    end
    if job.stage == 'delayed' and (new.isUrgent or job.started) then schedule(job, now) end
  end
end
commit()
return cjson.encode(results)`);

/** Input: the reads. Returns pairs of the index of a read and a record. A pair without a record ends a full page. */
export const LOAD: Script = journalScript(`
local rows, size = {}, 0
for i, job in ipairs(jobs) do
  local read = input[i]
  local last = (job and job[read.list] or 0) - 1
  if read.limit then last = math.min(last, read.from + read.limit - 1) end
  for position = math.max(read.from < 0 and last or read.from, job and job[read.list .. 'From'] or 0), last do
    if #rows == ${PAGE_RECORDS_MAX} or size >= ${PAGE_MAX_BYTES} then
      rows[#rows + 1] = {i - 1}
      return reply(rows)
    end
    -- An entry of an unknown kind stops the run, which must not repeat steps that it has recorded.
    local record = readField(LISTS, recordField(read.id, read.list, position)) or '[{"kind":"evicted by Redis"}]'
    rows[#rows + 1], size = {i - 1, attach(record)}, size + #record
  end
end
return rows[1] and reply(rows) or '[]'`);

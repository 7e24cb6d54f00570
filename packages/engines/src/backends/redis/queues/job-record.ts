/**
 * The Lua that encodes a {@link JobRecord}. A record is a binary header with the commonest fields, followed by a
 * MessagePack map if the job has others. See docs/internals/queues.md#redis.
 */
import type { JobRecord } from './layout.ts';

const IN_HEADER: readonly (keyof JobRecord)[] = [
  'stage',
  'ref',
  'claim',
  'added',
  'due',
  'started',
  'size',
  'attempt',
  'limit',
  'turn',
  'listed',
  'key',
];
/**
 * The types of those fields, little-endian: `s` is a string that ends with a zero byte, `d` a double, `i4` an integer
 * and `B` a byte. The key follows its length. A field that is not set is empty or zero.
 */
const HEADER = "'<sssdddi4i4i4sBi4c0'";

export const ENCODE_JOB: string = `
local IN_HEADER, pack = {${IN_HEADER.map((name) => `${name} = true`)}}, struct.pack

local function encodeJob(job)
  local key = job.key or ''
  local header = pack(${HEADER}, job.stage, job.ref, job.claim or '', job.added, job.due, job.started or 0,
    job.size, job.attempt or 0, job.limit or 0, job.turn or '', job.listed and 1 or 0, #key, key)
  local others
  for name, value in next, job do
    if not IN_HEADER[name] then
      others = others or {}
      others[name] = value
    end
  end
  return others and header .. cmsgpack.pack(others) or header
end`;

export const DECODE_JOB: string = `
local byte, unpackHeader = string.byte, struct.unpack

local function decodeJob(record)
  -- A record of format 1 is a JSON object, and stays one until its job changes.
  if byte(record) == ${'{'.charCodeAt(0)} then return cjson.decode(record) end
  local stage, ref, claim, added, due, started, size, attempt, limit, turn, listed, key, rest = unpackHeader(${HEADER}, record)
  local job = {stage = stage, ref = ref, claim = claim ~= '' and claim or nil, added = added, due = due,
    started = started > 0 and started or nil, size = size, attempt = attempt}
  if limit > 0 then
    job.key, job.limit = key, limit
    job.turn, job.listed = turn ~= '' and turn or nil, listed == 1 or nil
  end
  if rest <= #record then
    for name, value in next, (cmsgpack.unpack(string.sub(record, rest))) do job[name] = value end
  end
  return job
end`;

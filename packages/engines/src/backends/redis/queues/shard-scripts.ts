/** The scripts that only queues with shards need. `ShardStore` describes what they do. */
import { MAINTAIN_MAX } from '../../support/queue-limits.ts';
import { type Script, scriptOf } from '../client.ts';
import { SHARDED_FORMAT } from './layout.ts';
import { LIBRARY } from './library.ts';

/** How long a sender may take to store the job whose identity it has reserved. */
const PENDING_MS = 10_000;
/** A record is checked again after as long as it has existed, within these limits. */
const CHECK_MIN_MS = 60_000;
const CHECK_MAX_MS = 86_400_000;

/** KEYS: the `meta` of the whole queue. ARGV: the number of shards. */
export const FIX_COUNT: Script = scriptOf(`
if redis.call('exists', KEYS[1]) == 0 then redis.call('hset', KEYS[1], 'format', ${SHARDED_FORMAT}, 'shards', ARGV[1]) end
return redis.call('hget', KEYS[1], 'shards') or 1`);

/**
 * A stored record has its `shard`, its writer's `token`, when it was `written`, and `pending` until it is confirmed.
 */
const forwardScript = (body: string): Script =>
  scriptOf(`${LIBRARY}
IS_HASH[FORWARDS] = true

local function readForward(identity)
  local text = redis.call('hget', FORWARDS, identity)
  if not text then return nil end
  local stored = cjson.decode(text)
  return {identity = identity, shard = stored.shard, version = text, isPending = stored.pending and now < stored.written + ${PENDING_MS}}, stored
end

local function writeForward(new, isPending)
  write(FORWARDS, new.identity, cjson.encode({shard = new.shard, token = new.token, written = now, pending = isPending}))
  write(FORWARD_CHECKS, new.identity, now + ${CHECK_MIN_MS})
end

local function isHere(identity)
  local kind, value = string.match(identity, '^(%a+) (.*)$')
  return readField(kind == 'id' and JOBS or DEDUPE, value) ~= false
end

local results = {}
${body}
flush()
return results[1] ~= nil and cjson.encode(results) or '[]'`);

/** Input: the index of this `home`, and the `writes`. Returns false for each write that is accepted. */
export const RESERVE: Script = forwardScript(`
local addsRecord = false
for i, new in ipairs(input.writes) do
  local old = readForward(new.identity)
  if old and old.version == new.replaces then
    write(FORWARDS, new.identity, false)
    write(FORWARD_CHECKS, new.identity, false)
    old = nil
  end
  old = old or isHere(new.identity) and {identity = new.identity, shard = input.home}
  results[i] = old and old.shard ~= new.shard and old
  if not results[i] and new.shard ~= input.home then
    addsRecord = addsRecord or not old
    writeForward(new, true)
  end
end
-- Repeating the addition of a job that exists is not new work.
if not addsRecord then allowWhenFull() end`);

/** Input: the writes. Another sender's reservation of the same shard stays pending. */
export const CONFIRM: Script = forwardScript(`
allowWhenFull()
for i, new in ipairs(input) do
  local _, old = readForward(new.identity)
  if old then results[i] = old.shard == new.shard else results[i] = not isHere(new.identity) end
  if results[i] and (not old or old.token == new.token) then writeForward(new) end
end`);

/** Input: the index of this `home`, and the `ids`. */
export const LOCATE: Script = forwardScript(`
for i, id in ipairs(input.ids) do
  local forward = readForward('id ' .. id)
  results[i] = forward and forward.shard or isHere('id ' .. id) and input.home
end`);

/** Input: `isAll`, to take records that are not due yet. */
export const FORWARDS_TO_CHECK: Script = forwardScript(`
local identities = redis.call('zrangebyscore', FORWARD_CHECKS, '-inf', input.isAll and '+inf' or now, 'limit', 0, ${MAINTAIN_MAX})
if identities[1] then allowWhenFull() end
for _, identity in ipairs(identities) do
  local forward, stored = readForward(identity)
  results[#results + 1] = forward
  write(FORWARD_CHECKS, identity, stored and now + math.min(math.max(now - stored.written, ${CHECK_MIN_MS}), ${CHECK_MAX_MS}) or false)
end`);

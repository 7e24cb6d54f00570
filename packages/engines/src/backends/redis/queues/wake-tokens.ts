/**
 * The lists on which waiting claims block. Each has at most one element, which makes Redis run one claim.
 *
 * A script adds the element when the first job becomes claimable, and a claim that leaves no job deletes it. A claim
 * that has consumed it and leaves jobs adds it again, for the next worker. A lost element only delays jobs until a wait
 * times out.
 */
import { type Script, scriptOf } from '../client.ts';
import { queueKey, versionText } from './layout.ts';

/** A token is needed only by a worker whose next wait is on its way. Old versions must not leave keys behind. */
const TOKEN_MS = 10_000;

/**
 * The Lua for the tokens. The key of a version's token has the version as its suffix, and the key for other jobs has
 * none. No claim waits on a shard.
 */
export const WAKE_TOKENS: string = `
local function tokenKey(suffix) return START .. 'wake:' .. suffix end

local function addToken(suffix)
  if FORWARDS then return end
  local key = tokenKey(suffix)
  if redis.call('rpush', key, '') > 1 then redis.call('rpop', key) end
  redis.call('pexpire', key, '${TOKEN_MS}')
end`;

/** Returns the lists for one claim. The last one is its own, for {@link END_WAIT}. */
export const tokenKeys = (prefix: string, queue: string, claimId: string, versions: readonly number[] = []): string[] =>
  ['', ...versions.map(versionText), claimId].map((suffix) => queueKey(prefix, queue, `wake:${suffix}`));

/** KEYS: the own list of a claim. A full server accepts a script whose first write is a deletion. */
export const END_WAIT: Script = scriptOf(`
redis.call('del', KEYS[1])
redis.call('rpush', KEYS[1], '')
return redis.call('pexpire', KEYS[1], '${TOKEN_MS}')`);

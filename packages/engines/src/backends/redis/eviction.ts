/**
 * Checks whether the server may evict Quorate's keys when it is short of memory. It uses `INFO`, because `CONFIG` is
 * often disabled.
 */

import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { codeOf, type Run, scriptOf } from './client.ts';

/** KEYS: any key, which selects the node in a cluster. */
const MEMORY = scriptOf(`return redis.call('info', 'memory')`);

/**
 * Returns what a full server evicts: `nothing`, only `leases`, which have a TTL, or `everything`. Undefined if this
 * user may not ask, or the reply is incomplete.
 */
async function readEviction(
  run: Run,
  keys: readonly string[],
): Promise<{ loses: 'nothing' | 'leases' | 'everything'; policy: string } | undefined> {
  if (keys.length === 0) return undefined;
  let memory: string;
  try {
    memory = String(await run(MEMORY, keys.slice(0, 1)));
  } catch (error) {
    const { retryable, reason, cause } = error as EngineError;
    const code = codeOf(cause);
    // Only a server that has accepted the login can refuse because of this user's permissions.
    const isAdmitted = code !== undefined && !['WRONGPASS', 'NOAUTH', 'MOVED', 'DENIED'].includes(code);
    if (retryable || !isAdmitted || reason === 'scripts-unsupported') throw error;
    return readEviction(run, keys.slice(1));
  }
  const policy = /^maxmemory_policy:(\S+)/m.exec(memory)?.[1] ?? 'unknown';
  const bound = /^maxmemory:(\d+)/m.exec(memory)?.[1];
  if (bound === '0' || policy === 'noeviction') return { loses: 'nothing', policy };
  if (bound === undefined || policy === 'unknown') return undefined;
  if (policy.startsWith('allkeys-')) return { loses: 'everything', policy };
  return { loses: policy.startsWith('volatile-') ? 'leases' : 'nothing', policy };
}

const UNCHECKED =
  "Redis: cannot check the eviction policy, because INFO is denied or incomplete, or this user cannot access Quorate's keys: make sure that maxmemory-policy is noeviction, and set { eviction: 'accept' }";

/** What to do if the server's `maxmemory-policy` can evict keys. */
export type OnEviction = 'refuse' | 'warn' | 'accept';

/** Resolves if the server may be used. The check is routed by the first of `keys` that this user may access. */
export async function checkEviction(
  run: Run,
  keys: readonly string[],
  reaction: OnEviction | undefined,
  warnings: Warnings,
): Promise<void> {
  if (reaction === 'accept') return;
  const eviction = await readEviction(run, keys);
  if (eviction === undefined) return warnings.emit('QUORATE_REDIS_EVICTION', UNCHECKED);
  const { loses, policy } = eviction;
  if (loses === 'nothing') return;
  const what =
    loses === 'leases'
      ? 'held locks, which others can then acquire, and expiring values, whose keys stay listed until they expire'
      : 'queued jobs, locks, records and logs';
  const message = `Redis: when its memory is full, this server evicts ${what}: set its maxmemory-policy to noeviction, not ${policy}`;
  // Fenced writes stay safe if only leases are evicted.
  if ((reaction ?? (loses === 'leases' ? 'warn' : 'refuse')) === 'warn')
    return warnings.emit('QUORATE_REDIS_EVICTION', message);
  throw new EngineError('refused', `${message}, or set { eviction: 'warn' }`);
}

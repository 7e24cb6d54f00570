/**
 * A server that is short of memory may throw away what it promised to keep. It says so itself; `CONFIG` is often
 * barred, `INFO` seldom.
 */
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { codeOf, type Run, scriptOf } from './client.ts';

/** KEYS any: in a cluster, the node that has it. */
const MEMORY = scriptOf(`return redis.call('info', 'memory')`);

/**
 * What a full server does: `nothing` is lost, only `leases`, which have an end, or `everything`. Undefined when this
 * user may not ask, or is not told.
 */
async function askEviction(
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
    // Only a server that has let the client in says what its user may do.
    const isAdmitted = code !== undefined && !['WRONGPASS', 'NOAUTH', 'MOVED', 'DENIED'].includes(code);
    if (retryable || !isAdmitted || reason === 'scripts-unsupported') throw error;
    return askEviction(run, keys.slice(1));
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

/** Resolves when the server may be used. It is asked by the first of `keys` that this user may name. */
export async function checkEviction(
  run: Run,
  keys: readonly string[],
  reaction: OnEviction | undefined,
): Promise<void> {
  if (reaction === 'accept') return;
  const told = await askEviction(run, keys);
  if (told === undefined) return process.emitWarning(UNCHECKED, { code: 'QUORATE_REDIS_EVICTION' });
  const { loses, policy } = told;
  if (loses === 'nothing') return;
  const what =
    loses === 'leases'
      ? 'held locks, which others can then acquire, and expiring values, whose keys stay listed until they expire'
      : 'locks, records and logs';
  const message = `Redis: when its memory is full, this server evicts ${what}: set its maxmemory-policy to noeviction, not ${policy}`;
  // Who writes under a lease is safe still.
  if ((reaction ?? (loses === 'leases' ? 'warn' : 'refuse')) === 'warn')
    return process.emitWarning(message, { code: 'QUORATE_REDIS_EVICTION' });
  throw new EngineError('refused', `${message}, or set { eviction: 'warn' }`);
}

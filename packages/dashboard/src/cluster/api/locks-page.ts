/**
 * The response of `/locks`: the locks and elections that are currently held.
 *
 * The cluster has no lock objects. A lock is a queue of leased keys under one prefix: the oldest key is the holder, and
 * its create revision is the fencing token. Locks are therefore discovered through the keys of the leases.
 */
import { type Core, CoreError, exactLeaseId, isWaitQueueKey, type KeyValue } from '@quorate/cluster/core';
import { shownLeaseId } from './leases-page.ts';

/** Inspecting a lease costs one request to the leader. */
const LEASES_MAX = 500;
const LOCKS_MAX = 100;
/** The most keys that are inspected to find locks, and to find the waiters of one lock. */
const KEYS_MAX = 10_000;
const VALUE_BYTES_MAX = 200;
/** The key of a coordinator's lock on the Quorate or etcd engine: `<prefix>/lock/<name>/<attempt id>`. */
const ENGINE_KEY = /^(.+\/lock\/[^/]+\/)[0-9a-f]{24}$/s;

type Source = Pick<Core, 'leases' | 'leaseStatus' | 'range'>;

export interface LockView {
  /** The prefix of the queue's keys without its final slash, in base64url. */
  readonly name: string;
  /** Only an election stores a value with its holder. A semaphore appears as a lock of its oldest holder. */
  readonly kind: 'lock' | 'election';
  /** The holder's key, in base64url. */
  readonly key: string;
  /** The first bytes of the holder's value, in base64url. */
  readonly value: string;
  readonly token: number;
  readonly lease: number | string;
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
  readonly waiters: number;
}

export interface LocksPage {
  /** Sorted by name. */
  readonly locks: readonly LockView[];
  /** False if there were too many leases or locks to list them all. Each listed lock is accurate either way. */
  readonly isComplete: boolean;
}

export async function locksPage(core: Source): Promise<LocksPage> {
  const ids = await core.leases();
  const inspect = (id: number) => core.leaseStatus(id, { keys: true }).catch(skipIfForbidden);
  const leases = (await Promise.all(ids.slice(0, LEASES_MAX).map(inspect))).flat();
  const found = new Set<string>();
  let keysLeft = KEYS_MAX;
  // Start with the small leases, so that one with very many keys does not hide the others.
  for (const { id, keys } of leases.sort((one, other) => one.keys.length - other.keys.length)) {
    for (const key of keys.slice(0, Math.max(0, keysLeft))) {
      const prefix = queuePrefix(key, id);
      if (prefix !== undefined) found.add(prefix);
    }
    keysLeft -= keys.length;
  }
  const prefixes = [...found];
  const read = (prefix: string) => readLock(core, prefix).catch(skipIfForbidden);
  return {
    locks: (await Promise.all(prefixes.sort().slice(0, LOCKS_MAX).map(read))).flat(),
    isComplete: ids.length <= LEASES_MAX && keysLeft >= 0 && prefixes.length <= LOCKS_MAX,
  };
}

/**
 * Returns the prefix of the queue that a leased key belongs to, one character per byte, or undefined for other keys.
 */
function queuePrefix(bytes: Uint8Array, lease: number): string | undefined {
  if (lease === 0) return undefined;
  const key = Buffer.from(bytes).toString('latin1');
  const prefix = key.slice(0, key.lastIndexOf(`/${exactLeaseId(lease).toString(16)}`) + 1);
  return prefix !== '' && isWaitQueueKey(prefix, key, lease) ? prefix : ENGINE_KEY.exec(key)?.[1];
}

/**
 * Reads the whole queue, because the holder's lease may not be among those inspected. Empty if the lock is free now.
 */
async function readLock(core: Source, prefix: string): Promise<LockView[]> {
  const name = prefix.slice(0, -1);
  // `0` is the character after `/`.
  const range = { key: Buffer.from(prefix, 'latin1'), rangeEnd: Buffer.from(`${name}0`, 'latin1') };
  const oldestFirst = { sortTarget: 'create', sortOrder: 'ascend', limit: KEYS_MAX } as const;
  const { kvs } = await core.range({ kind: 'range', ...range, ...oldestFirst, keysOnly: true });
  const [holder, ...waiters]: KeyValue[] = kvs
    .filter(({ key, lease }) => queuePrefix(key, lease) === prefix)
    .sort((one, other) => one.createRevision - other.createRevision);
  if (holder === undefined) return [];
  const [current, { remainingSeconds, grantedSeconds }] = await Promise.all([
    core.range({ kind: 'range', key: holder.key }),
    core.leaseStatus(holder.lease),
  ]);
  const value = current.kvs[0]?.value;
  if (value === undefined || remainingSeconds < 0) return [];
  return [
    {
      name: Buffer.from(name, 'latin1').toString('base64url'),
      kind: value.length === 0 ? 'lock' : 'election',
      key: Buffer.from(holder.key).toString('base64url'),
      value: Buffer.from(value.subarray(0, VALUE_BYTES_MAX)).toString('base64url'),
      token: holder.createRevision,
      lease: shownLeaseId(holder.lease),
      remainingSeconds: Math.floor(remainingSeconds),
      grantedSeconds,
      waiters: waiters.length,
    },
  ];
}

/** Leaves out what the user may not read, so that it does not hide the user's own locks. */
function skipIfForbidden(error: unknown): never[] {
  if (error instanceof CoreError && error.code === 'permission-denied') return [];
  throw error;
}

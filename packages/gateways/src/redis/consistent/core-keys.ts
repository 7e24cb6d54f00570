/** Reads and writes keys of the core. Each expires with a lease of its own, which nobody's clock can shorten. */
import type { Compare, Core, KeyValue, TxnOperation } from '@quorate/cluster/core';
import { CoreError, coreError, RETRY_HINTS } from '@quorate/cluster/core';
import { bytesFromBinary } from '@quorate/patterns/base';
import { ErrorReply, errorText } from '../resp/reply.ts';
import type { Change, KeySnapshot } from './transaction-view.ts';

/** Before each key: what clients of etcd see, and where permissions are asked for all clients of Redis. */
export const CORE_PREFIX = 'redis/';
export const coreKey = (key: string): Uint8Array => bytesFromBinary(CORE_PREFIX + key);

/** All of them at one instant, which is not before the call. */
export async function readKeys(
  core: Core,
  keys: readonly string[],
  withTtl: boolean,
): Promise<Map<string, KeySnapshot>> {
  const [first, ...others] = keys;
  if (first === undefined) return new Map();
  const response = await core.range({ kind: 'range', key: coreKey(first) });
  const { revision } = response;
  const rest = await Promise.all(
    others.map((key) => core.range({ kind: 'range', key: coreKey(key), revision }, { serializable: true })),
  );
  const found = [response, ...rest].map(({ kvs }) => kvs[0]);
  const snapshots = await Promise.all(found.map((kv) => snapshotOf(core, kv, withTtl)));
  return new Map(keys.map((key, at) => [key, snapshots[at]!]));
}

/** Whether a key that seems to have no time left has been written since it was read: then it is its lease of before that is gone. */
export async function isOutdated(core: Core, snapshots: ReadonlyMap<string, KeySnapshot>): Promise<boolean> {
  const expired = [...snapshots].flatMap(([key, { remainingMs }]) => (remainingMs === 0 ? [key] : []));
  const again = await readKeys(core, expired, false);
  return expired.some((key) => again.get(key)!.kv?.modRevision !== snapshots.get(key)!.kv!.modRevision);
}

async function snapshotOf(core: Core, kv: KeyValue | undefined, withTtl: boolean): Promise<KeySnapshot> {
  if (!withTtl || kv === undefined || kv.lease === 0) return { kv, remainingMs: undefined };
  const { grantedSeconds, remainingSeconds } = await core.leaseStatus(kv.lease);
  // It was rounded down: what has just been set shows its whole time.
  return { kv, remainingMs: Math.max(0, Math.min(grantedSeconds, Math.floor(remainingSeconds) + 1)) * 1000 };
}

/** False when a key has changed since it was read: then nothing has been done. */
export async function writeKeys(
  core: Core,
  snapshots: ReadonlyMap<string, KeySnapshot>,
  changes: readonly Change[],
): Promise<boolean> {
  const granted: number[] = [];
  const leaseOf = async ({ key, lease }: Change): Promise<number> => {
    if (lease === undefined) return 0;
    if (lease === 'held') return snapshots.get(key)!.kv!.lease;
    const { id } = await core.grantLease({ id: 0, ttlSeconds: Math.ceil(lease.forMs / 1000) }).catch(asNotApplied);
    granted.push(id);
    return id;
  };
  try {
    const success = await Promise.all(
      changes.map(async (change): Promise<TxnOperation> => {
        const key = coreKey(change.key);
        if (change.text === undefined) return { kind: 'delete-range', key };
        return { kind: 'put', key, value: change.text, lease: await leaseOf(change) };
      }),
    );
    const compare = [...snapshots].map(([key, { kv }]): Compare => {
      return { key: coreKey(key), target: 'mod', result: 'equal', operand: kv?.modRevision ?? 0 };
    });
    const { succeeded } = await core.write({ kind: 'txn', compare, success, failure: [] }).catch(reportUnknownOutcome);
    const replaced = changes.flatMap(({ key, lease }) =>
      lease === 'held' ? [] : (snapshots.get(key)!.kv?.lease ?? []),
    );
    revokeUnused(core, succeeded ? replaced : granted);
    return succeeded;
  } catch (error) {
    if (error instanceof CoreError && error.outcome === 'not-applied') revokeUnused(core, granted);
    throw error;
  }
}

/** A lease that may have been granted holds no key, and ends by itself. No cause: its text would say that it may have been done. */
function asNotApplied(error: unknown): never {
  throw error instanceof CoreError && error.outcome === 'unknown' ? coreError('unavailable') : error;
}

/** A client of Redis has only the text to tell that from a refusal. */
function reportUnknownOutcome(error: unknown): never {
  if (error instanceof CoreError && error.outcome === 'unknown')
    throw new ErrorReply(`ERR ${RETRY_HINTS['outcome-unknown']}: ${errorText(error)}`);
  throw error;
}

/** What holds no key any more need not wait for its end. One that somebody else has given to other keys stays. */
function revokeUnused(core: Core, leases: readonly number[]): void {
  for (const id of leases) {
    if (id === 0) continue;
    core
      .leaseStatus(id, { keys: true })
      .then(({ keys, remainingSeconds }) =>
        keys.length > 0 || remainingSeconds < 0 ? undefined : core.write({ kind: 'lease-revoke', id }),
      )
      .catch(() => {});
  }
}

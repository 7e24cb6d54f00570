/**
 * Reads and writes Redis keys in the core. Each expiring key has its own lease, so wall clocks do not affect its TTL.
 */
import type { Compare, Core, KeyValue, TxnOperation } from '@quorate/cluster/core';
import { CoreError, coreError, RETRY_HINTS } from '@quorate/cluster/core';
import { bytesFromBinary } from '@quorate/patterns/base';
import { ErrorReply, errorText } from '../resp/reply.ts';
import type { Change, KeySnapshot } from './transaction-view.ts';

/** The prefix under which etcd and native clients see these keys. */
export const CORE_PREFIX = 'redis/';
export const coreKey = (key: string): Uint8Array => bytesFromBinary(CORE_PREFIX + key);

/** Reads all keys at one revision, linearizably. */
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

/** Whether a key that appears expired was rewritten after it was read. In that case only its previous lease is gone. */
export async function isOutdated(core: Core, snapshots: ReadonlyMap<string, KeySnapshot>): Promise<boolean> {
  const expired = [...snapshots].flatMap(([key, { remainingMs }]) => (remainingMs === 0 ? [key] : []));
  const again = await readKeys(core, expired, false);
  return expired.some((key) => again.get(key)!.kv?.modRevision !== snapshots.get(key)!.kv!.modRevision);
}

async function snapshotOf(core: Core, kv: KeyValue | undefined, withTtl: boolean): Promise<KeySnapshot> {
  if (!withTtl || kv === undefined || kv.lease === 0) return { kv, remainingMs: undefined };
  const { grantedSeconds, remainingSeconds } = await core.leaseStatus(kv.lease);
  // The core rounds down. Round up, so that a TTL that was just set reads back whole.
  return { kv, remainingMs: Math.max(0, Math.min(grantedSeconds, Math.floor(remainingSeconds) + 1)) * 1000 };
}

/** Returns false, and changes nothing, if a key was modified after it was read. */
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

/**
 * A lease that may have been granted holds no key and expires by itself. The cause is dropped because its text says
 * that the outcome is unknown.
 */
function asNotApplied(error: unknown): never {
  throw error instanceof CoreError && error.outcome === 'unknown' ? coreError('unavailable') : error;
}

/** Redis clients can recognise an unknown outcome only by the text of the error. */
function reportUnknownOutcome(error: unknown): never {
  if (error instanceof CoreError && error.outcome === 'unknown')
    throw new ErrorReply(`ERR ${RETRY_HINTS['outcome-unknown']}: ${errorText(error)}`);
  throw error;
}

/** Revokes leases that no longer hold a key. A lease that another client has attached to other keys is kept. */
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

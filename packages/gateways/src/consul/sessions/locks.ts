/**
 * `?acquire` and `?release`. A user needs permission only on the value's key, so the lock records are read and written
 * with the gateway's own.
 */
import { toBytes, toText } from '@quorate/cluster/client';
import type { Core, KeyValue, RangeResponse, TxnOperation } from '@quorate/cluster/core';
import type { KeyRange } from '../../discovery/keys.ts';
import { isAt } from '../../discovery/record-writes.ts';
import { commit, expectWritable } from '../access.ts';
import { ApiError, type Call, type Gateway } from '../exchange.ts';
import {
  created,
  DELAYS,
  exists,
  isAbsent,
  LOCKS,
  type Lock,
  lockOf,
  putRecord,
  SESSIONS,
  sessionIn,
  VALUES,
} from './records.ts';

const ATTEMPTS_MAX = 32;

/** Returns the lock of each value, at the revision at which the values were read. */
export async function locksOf(core: Core, records: KeyRange, { kvs, revision }: RangeResponse): Promise<Lock[]> {
  if (kvs.length === 0) return [];
  const found = await core.range({ kind: 'range', ...records, revision }, { serializable: true });
  const byName = new Map(found.kvs.map((kv) => [toText(kv.key).slice(LOCKS.length), kv]));
  return kvs.map((kv) => lockOf(kv, byName.get(toText(kv.key).slice(VALUES.length))));
}

/** Reads keys at one revision, which includes every acknowledged change. */
async function readAll(core: Core, keys: readonly string[]): Promise<(KeyValue | undefined)[]> {
  const [first, ...others] = keys.map((key) => ({ kind: 'range', key: toBytes(key) }) as const);
  const head = await core.range(first!);
  const rest = others.map((request) => core.range({ ...request, revision: head.revision }, { serializable: true }));
  return [head, ...(await Promise.all(rest))].map(({ kvs }) => kvs[0]);
}

/** Acquires or releases the key of a call for a session, and applies `put` with it. Resolves with whether it did. */
export async function changeLock(
  gateway: Gateway,
  call: Call,
  { action, id }: { readonly action: 'acquire' | 'release'; readonly id: string },
  put: TxnOperation,
): Promise<boolean> {
  const { core } = gateway;
  const [valueKey, lockKey, delayKey] = [VALUES + call.name, LOCKS + call.name, DELAYS + call.name];
  const sessionKey = SESSIONS + id;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const [value, record, delay, stored] = await readAll(core, [valueKey, lockKey, delayKey, sessionKey]);
    // The read has brought this node's permissions up to date.
    expectWritable(call.core, { key: toBytes(valueKey) });
    const [{ index, holder }, session] = [lockOf(value, record), sessionIn(stored)];
    const compare = [isAt(lockKey, record?.modRevision ?? 0), created(valueKey, 'equal', value?.createRevision ?? 0)];
    let next: Lock = { index };
    if (action === 'acquire') {
      if (session === undefined) throw new ApiError(500, `invalid session ${JSON.stringify(id)}`);
      if (delay !== undefined || (holder !== undefined && holder.id !== id)) return false;
      const { behavior, lockDelayMs } = session;
      next = { index: holder === undefined ? index + 1 : index, holder: { id, behavior, lockDelayMs } };
      compare.push(isAbsent(delayKey));
    } else if (holder?.id !== id || session === undefined) return false;
    const txn = { compare: [...compare, exists(sessionKey)], success: [put, putRecord(lockKey, next)] };
    if (await commit(gateway, { ...call, core }, txn)) return true;
  }
  throw new ApiError(409, 'the lock is changing concurrently: try again');
}

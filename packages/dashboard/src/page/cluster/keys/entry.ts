/** Reads keys, and changes them with compare-and-swap. */
import { call } from '../calls/calls.ts';
import { fromBase64, type Key, toBase64 } from '../calls/key.ts';

export interface Entry {
  readonly key: Key;
  readonly value: Key;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The number of writes since the key was created, including the first. */
  readonly version: number;
  /** The lease id, or 0 if the key has no lease. */
  readonly lease: number;
  /** The lease id in hex, as etcdctl shows it. */
  readonly leaseHex?: string;
}

/** A key in etcd's JSON encoding, which omits empty and zero fields. */
export interface EntryJson {
  readonly key?: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision?: string;
  readonly version?: string;
  readonly lease?: string;
}

interface RangeJson {
  readonly kvs?: readonly EntryJson[];
}

export function entryOf(json: EntryJson): Entry {
  return {
    key: fromBase64(json.key ?? ''),
    value: fromBase64(json.value ?? ''),
    createRevision: Number(json.create_revision ?? 0),
    modRevision: Number(json.mod_revision ?? 0),
    version: Number(json.version ?? 0),
    lease: Number(json.lease ?? 0),
    ...(json.lease !== undefined && { leaseHex: BigInt(json.lease).toString(16) }),
  };
}

const firstOf = ({ kvs = [] }: RangeJson): Entry | undefined => (kvs[0] === undefined ? undefined : entryOf(kvs[0]));

/** Reads a key at a revision (0 for the latest). Returns undefined if it did not exist. */
export async function readEntry(
  key: Key,
  revision = 0,
  mayBeStale: boolean = revision > 0,
): Promise<Entry | undefined> {
  return firstOf(await call<RangeJson>('kv/range', { key: toBase64(key), revision, serializable: mayBeStale }));
}

interface TxnJson {
  readonly succeeded?: boolean;
  readonly responses?: readonly { readonly response_range?: RangeJson }[];
}

/** The result of a compare-and-swap. After a conflict, `theirs` is the current entry. */
export type Outcome = { readonly done: true } | { readonly done: false; readonly theirs: Entry | undefined };

/**
 * Builds a transaction that applies `change` only if the key still matches `seen` (undefined: the key must not exist).
 */
export function guarded(key: Key, seen: Entry | undefined, change: object): object {
  const name = toBase64(key);
  return {
    compare: [{ key: name, target: 'MOD', result: 'EQUAL', mod_revision: String(seen?.modRevision ?? 0) }],
    success: [change],
    failure: [{ request_range: { key: name } }],
  };
}

async function change(key: Key, seen: Entry | undefined, what: object): Promise<Outcome> {
  const { succeeded, responses = [] } = await call<TxnJson>('kv/txn', guarded(key, seen, what));
  return succeeded === true ? { done: true } : { done: false, theirs: firstOf(responses[0]?.response_range ?? {}) };
}

/** Writes a value if the key still matches `seen`. An existing key keeps its lease. */
export function write(key: Key, value: Key, seen: Entry | undefined): Promise<Outcome> {
  const put = { key: toBase64(key), value: toBase64(value), ignore_lease: seen !== undefined };
  return change(key, seen, { request_put: put });
}

export function remove(seen: Entry): Promise<Outcome> {
  return change(seen.key, seen, { request_delete_range: { key: toBase64(seen.key) } });
}

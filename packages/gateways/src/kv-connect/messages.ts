/** The messages of KV Connect's data path (https://github.com/denoland/denokv/blob/main/proto/kv-connect.md). */
import { bool, bytes, bytesList, embedded, enumerationList, int64, repeated } from '../etcd/protobuf/fields.ts';
import { type MessageType, message } from '../etcd/protobuf/message.ts';

export const READ_SUCCEEDED = 1;
/** Clients report `unspecified` as an error and do not retry, so it stands for an unknown outcome. */
export const WriteStatus = { unspecified: 0, success: 1, checkFailed: 2 } as const;

export interface ReadRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly limit: number;
  readonly reverse: boolean;
}
export const SnapshotRead: MessageType<{ readonly ranges: readonly ReadRange[] }> = message('SnapshotRead', {
  ranges: repeated(
    1,
    message<ReadRange>('ReadRange', { start: bytes(1), end: bytes(2), limit: int64(3), reverse: bool(4) }),
  ),
});

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly encoding: number;
  readonly versionstamp: Uint8Array;
}
const Entry = message<Entry>('KvEntry', { key: bytes(1), value: bytes(2), encoding: int64(3), versionstamp: bytes(4) });

interface RangeOutput {
  readonly values: readonly Entry[];
}
export interface SnapshotReadOutput {
  readonly ranges: readonly RangeOutput[];
  readonly readIsStronglyConsistent: boolean;
  readonly status: number;
}
export const SnapshotReadOutput: MessageType<SnapshotReadOutput> = message('SnapshotReadOutput', {
  ranges: repeated(1, message<RangeOutput>('ReadRangeOutput', { values: repeated(1, Entry) })),
  readIsStronglyConsistent: bool(4),
  status: int64(8),
});

export interface Check {
  readonly key: Uint8Array;
  /** Empty if the key must not exist. */
  readonly versionstamp: Uint8Array;
}
interface Value {
  readonly data: Uint8Array;
  readonly encoding: number;
}
export interface Mutation {
  readonly key: Uint8Array;
  readonly value: Value | undefined;
  readonly mutationType: number;
  readonly expireAtMs: number;
  readonly sumMin: Uint8Array;
  readonly sumMax: Uint8Array;
  readonly sumClamp: boolean;
}
const Mutation = message<Mutation>('Mutation', {
  key: bytes(1),
  value: embedded(2, message<Value>('KvValue', { data: bytes(1), encoding: int64(2) })),
  mutationType: int64(3),
  expireAtMs: int64(4),
  sumMin: bytes(5),
  sumMax: bytes(6),
  sumClamp: bool(7),
});
export interface AtomicWrite {
  readonly checks: readonly Check[];
  readonly mutations: readonly Mutation[];
  /** Queues are not supported, so these stay undecoded. */
  readonly enqueues: readonly Uint8Array[];
}
export const AtomicWrite: MessageType<AtomicWrite> = message('AtomicWrite', {
  checks: repeated(1, message<Check>('Check', { key: bytes(1), versionstamp: bytes(2) })),
  mutations: repeated(2, Mutation),
  enqueues: bytesList(3),
});

export interface AtomicWriteOutput {
  readonly status: number;
  readonly versionstamp: Uint8Array;
  readonly failedChecks: readonly number[];
}
export const AtomicWriteOutput: MessageType<AtomicWriteOutput> = message('AtomicWriteOutput', {
  status: int64(1),
  versionstamp: bytes(2),
  failedChecks: enumerationList(4, []),
});

interface WatchKey {
  readonly key: Uint8Array;
}
export const Watch: MessageType<{ readonly keys: readonly WatchKey[] }> = message('Watch', {
  keys: repeated(1, message<WatchKey>('WatchKey', { key: bytes(1) })),
});

interface WatchKeyOutput {
  readonly changed: boolean;
  readonly entryIfChanged: Entry | undefined;
}
export interface WatchOutput {
  readonly status: number;
  readonly keys: readonly WatchKeyOutput[];
}
export const WatchOutput: MessageType<WatchOutput> = message('WatchOutput', {
  status: int64(1),
  keys: repeated(
    2,
    message<WatchKeyOutput>('WatchKeyOutput', { changed: bool(1), entryIfChanged: embedded(2, Entry) }),
  ),
});

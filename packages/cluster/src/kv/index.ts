export type { KvAtomicCheck, KvAtomicMutation, KvAtomicOperation } from './atomic-operation.ts';
export { formatKey } from './encoding/key-text.ts';
export { decodeKey, encodeKey, type KvKey, type KvKeyPart } from './encoding/keys.ts';
export { KV_ENCODINGS, KvU64 } from './encoding/u64.ts';
export { decodeValue, encodeValue } from './encoding/values.ts';
export { Kv } from './kv.ts';
export { checkCommitLimits } from './mutations.ts';
export type { KvListIterator } from './reads/list-iterator.ts';
export type { KvReader } from './reads/reader.ts';
export type { KvListSelector } from './reads/spans.ts';
export { watchStore } from './reads/watch.ts';
export {
  KV_LIMITS,
  type KvCallOptions,
  type KvCheck,
  type KvCommitResult,
  KvError,
  type KvErrorCode,
  type KvMutation,
  type KvScan,
  type KvSpan,
  type KvStore,
  type KvStoredEntry,
  type KvStoreSnapshot,
  type KvValue,
  type KvWrite,
} from './store.ts';
export { evaluateWrite, type KvWriteEffect } from './stores/evaluate-write.ts';
export { MemoryKvStore } from './stores/memory-store.ts';
export type { KvEnv } from './time.ts';
export type { KvTransaction } from './transactions/transaction.ts';
export type {
  KvCommitted,
  KvEntry,
  KvEntryMaybe,
  KvListOptions,
  KvReadOptions,
  KvSetOptions,
  KvTransactionOptions,
  KvWatchOptions,
} from './types.ts';

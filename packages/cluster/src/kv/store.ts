/**
 * The storage behind the transactional key-value API: an ordered map from bytes to values, with snapshots and
 * optimistic commits. Tuple keys, value serialisation, retries and paging are the caller's job, so that they behave the
 * same on every store.
 *
 * Every method rejects with a {@link KvError}. Its `outcome` is `unknown` only if a commit may have been applied.
 */

import { BrandedError } from '@quorate/patterns/base';

/** The keys from `start`, inclusive, to `end`, exclusive. The single key `k` is the span from `k` to `k` + 0x00. */
export interface KvSpan {
  /** The first key. */
  readonly start: Uint8Array;
  /** The first key after the span. */
  readonly end: Uint8Array;
}

/** A request for the first entries of a span. */
export interface KvScan extends KvSpan {
  /** The maximum number of entries, at least 1. Fewer are returned only if the span has no more. */
  readonly limit: number;
  /** Whether to start at the end of the span and return descending keys. */
  readonly reverse: boolean;
  /** Whether the store may return empty `data` instead of the values. */
  readonly keysOnly: boolean;
}

/** A serialised value. */
export interface KvValue {
  /** As in KV Connect: 1 is V8 serialisation, 2 a little-endian 64-bit unsigned integer, and 3 plain bytes. */
  readonly encoding: number;
  /** The bytes, which neither side modifies afterwards. */
  readonly data: Uint8Array;
}

/** A key with its value. */
export interface KvStoredEntry extends KvValue {
  /** The encoded key. */
  readonly key: Uint8Array;
  /** The commit that wrote it, as 20 lower-case hexadecimal digits. A later commit of a key has a greater one. */
  readonly versionstamp: string;
  /** The Unix time after which the store deletes the key, if it expires. */
  readonly expireAtMs?: number | undefined;
}

/**
 * One change. The mutations of a commit take effect in order.
 *
 * - `set`: `expireAtMs` is the Unix time after which the store deletes the key.
 * - `set-versionstamped`: like `set`, with the commit's versionstamp appended to `key` as a tuple string: 0x02, the 20
 *   digits, 0x00.
 * - `sum`, `min`, `max`: combine `operand` with the stored 64-bit unsigned integer, or store it if the key is absent.
 *   Sums wrap. The result does not expire. A value of another encoding fails the commit with `type-mismatch`.
 */
export type KvMutation =
  | {
      readonly kind: 'set' | 'set-versionstamped';
      readonly key: Uint8Array;
      readonly value: KvValue;
      readonly expireAtMs: number | undefined;
    }
  | { readonly kind: 'delete'; readonly key: Uint8Array }
  | { readonly kind: 'sum' | 'min' | 'max'; readonly key: Uint8Array; readonly operand: bigint };

/** A condition of a commit. */
export interface KvCheck {
  /** The encoded key. */
  readonly key: Uint8Array;
  /** The versionstamp that the key must have, or undefined if it must be absent. */
  readonly versionstamp: string | undefined;
}

/** Mutations that are applied atomically if all checks hold. */
export interface KvWrite {
  /** The conditions, evaluated before any mutation. */
  readonly checks: readonly KvCheck[];
  /** The changes. There may be none. */
  readonly mutations: readonly KvMutation[];
}

/**
 * The result of a commit. Unless it is `committed`, nothing was changed.
 *
 * - `check-failed`: `failedChecks` has the index of at least one check that does not hold.
 * - `conflict`: a key in a span that was read has changed since the snapshot. Only `KvStoreSnapshot.commit` returns it.
 */
export type KvCommitResult =
  | { readonly kind: 'committed'; readonly versionstamp: string }
  | { readonly kind: 'check-failed'; readonly failedChecks: readonly number[] }
  | { readonly kind: 'conflict' };

/** Options of one call to a store. */
export interface KvCallOptions {
  /** Aborts the call. The outcome of a commit that has been sent is then `unknown`. */
  readonly signal?: AbortSignal | undefined;
}

/** The state of a store at one moment between the call of `KvStore.snapshot` and the end of the first read. */
export interface KvStoreSnapshot {
  /** Returns the entries of each scan. Calls may overlap. Rejects with `snapshot-expired` if the state is gone. */
  read(scans: readonly KvScan[], options?: KvCallOptions): Promise<readonly (readonly KvStoredEntry[])[]>;
  /** Counts the keys in a span. */
  count(span: KvSpan, options?: KvCallOptions): Promise<number>;
  /** Commits `write` unless a key in one of `reads` has been written or deleted since the snapshot. Call it once. */
  commit(reads: readonly KvSpan[], write: KvWrite, options?: KvCallOptions): Promise<KvCommitResult>;
  /** Releases the snapshot. It must be called, also after `commit`. Idempotent. */
  close(): void;
}

/** A transactional ordered store. Callers keep within {@link KV_LIMITS}. */
export interface KvStore {
  /** Returns the entries of each scan, all from one state that includes every commit acknowledged before the call. */
  read(scans: readonly KvScan[], options?: KvCallOptions): Promise<readonly (readonly KvStoredEntry[])[]>;
  /** Applies `write` at most once, however often the store has to resend it. */
  commit(write: KvWrite, options?: KvCallOptions): Promise<KvCommitResult>;
  /** Opens a snapshot that includes every commit acknowledged before the call. The first read may establish it. */
  snapshot(): KvStoreSnapshot;
  /**
   * Resolves when one of the keys may no longer have the given versionstamp. It is a hint, and may also resolve without
   * a change, so a watch reads the keys again and repeats the call.
   */
  waitForChange(known: readonly KvCheck[], options?: KvCallOptions): Promise<void>;
}

/** The limits of every store. */
export const KV_LIMITS = {
  /** The size of an encoded key. The bounds of a span may have one more byte. */
  keyBytes: 2048,
  /** The size of a serialised value. */
  valueBytes: 65_536,
  /** The number of scans in one read. */
  scans: 1000,
  /** The sum of the limits of the scans in one read. */
  readEntries: 1000,
  /** The number of checks in one commit. */
  checks: 1000,
  /** The number of mutations in one commit. */
  mutations: 1000,
  /** The number of spans that one transaction reads. */
  readSpans: 10_000,
  /** The size of all keys, values and spans in one commit. */
  commitBytes: 1_048_576,
  /** The number of keys in one watch. */
  watchedKeys: 10,
} as const;

/** The stable codes of {@link KvError}. */
export type KvErrorCode =
  | 'invalid-argument'
  | 'too-large'
  | 'type-mismatch'
  | 'snapshot-expired'
  | 'conflict'
  | 'no-space'
  | 'unauthenticated'
  | 'permission-denied'
  | 'unsupported'
  | 'unavailable'
  | 'timed-out'
  | 'aborted'
  | 'closed';

/** The error that key-value operations fail with. Branch on `code`, `retryable` and `outcome`, not on the message. */
export class KvError extends BrandedError {
  /** @internal */
  static override readonly brand: string = 'quorate.KvError';
  /** Always `KvError`. */
  override readonly name = 'KvError';
  /** What went wrong. */
  readonly code: KvErrorCode;
  /** Whether the same call may succeed later. Check `outcome` before repeating a write. */
  readonly retryable: boolean;
  /** Whether the write took effect. `unknown` means that it may have been applied, or may still be. */
  readonly outcome: 'not-applied' | 'unknown';

  /** Creates an error. By default, `retryable` is false and `outcome` is `not-applied`. */
  constructor(
    code: KvErrorCode,
    message: string,
    details: { retryable?: boolean; outcome?: 'not-applied' | 'unknown'; cause?: unknown } = {},
  ) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = code;
    this.retryable = details.retryable ?? false;
    this.outcome = details.outcome ?? 'not-applied';
  }
}

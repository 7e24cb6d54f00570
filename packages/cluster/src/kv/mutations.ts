/** Builds and validates the mutations of a commit. */
import type { Clock } from '@quorate/env';
import { bytesFromBinary, shownValue } from '@quorate/patterns/base';
import { encodeKey, type KvKey, packTuple } from './encoding/keys.ts';
import { checkU64 } from './encoding/u64.ts';
import { encodeValue } from './encoding/values.ts';
import { checkLimit, invalid } from './errors.ts';
import { KV_LIMITS, type KvMutation, type KvSpan, type KvWrite } from './store.ts';

export const COMMIT_VERSIONSTAMP: unique symbol = Symbol.for('quorate.kv.commitVersionstamp');
export const SET_OPTIONS: readonly string[] = ['expireIn'];

/** The size of a versionstamp as a key part. */
const VERSIONSTAMP_PART_BYTES = 22;
const OPERAND_BYTES = 8;

export function setMutation(clock: Clock, key: KvKey, value: unknown, expireIn: number | undefined): KvMutation {
  let expireAtMs: number | undefined;
  if (expireIn !== undefined) {
    // A negative time, such as `expiresAt - Date.now()`, has already passed.
    expireAtMs = Number.isFinite(expireIn) ? Math.ceil(clock.wall() + Math.max(0, expireIn)) : Number.NaN;
    if (!Number.isSafeInteger(expireAtMs))
      throw invalid(`expireIn must be a finite number of milliseconds, not ${shownValue(expireIn)}`);
  }
  if (!Array.isArray(key) || key.at(-1) !== COMMIT_VERSIONSTAMP)
    return { kind: 'set', key: encodeKey(key), value: encodeValue(value), expireAtMs };
  const prefix = bytesFromBinary(packTuple(key.slice(0, -1)));
  return { kind: 'set-versionstamped', key: prefix, value: encodeValue(value), expireAtMs };
}

export const deleteMutation = (key: KvKey): KvMutation => ({ kind: 'delete', key: encodeKey(key) });

export const numericMutation = (kind: 'sum' | 'min' | 'max', key: KvKey, operand: bigint): KvMutation => ({
  kind,
  key: encodeKey(key),
  operand: checkU64(operand),
});

/** Throws `too-large` if a commit exceeds one of the {@link KV_LIMITS}. */
export function checkCommitLimits({ checks, mutations }: KvWrite, reads: readonly KvSpan[] = []): void {
  checkLimit('the number of checks in the commit', checks.length, KV_LIMITS.checks);
  checkLimit('the number of mutations in the commit', mutations.length, KV_LIMITS.mutations);
  checkLimit('the number of keys and ranges that the transaction read', reads.length, KV_LIMITS.readSpans);
  let [total, largestKey, largestValue] = [0, 0, 0];
  for (const { start, end } of reads) total += start.length + end.length;
  for (const { key } of checks) {
    total += key.length;
    largestKey = Math.max(largestKey, key.length);
  }
  for (const mutation of mutations) {
    const keyBytes = mutation.key.length + (mutation.kind === 'set-versionstamped' ? VERSIONSTAMP_PART_BYTES : 0);
    const valueBytes = 'value' in mutation ? mutation.value.data.length : 'operand' in mutation ? OPERAND_BYTES : 0;
    total += keyBytes + valueBytes;
    largestKey = Math.max(largestKey, keyBytes);
    largestValue = Math.max(largestValue, valueBytes);
  }
  checkLimit('the size of the key in bytes', largestKey, KV_LIMITS.keyBytes);
  checkLimit('the size of the value in bytes', largestValue, KV_LIMITS.valueBytes);
  checkLimit('the size of the commit in bytes', total, KV_LIMITS.commitBytes);
}

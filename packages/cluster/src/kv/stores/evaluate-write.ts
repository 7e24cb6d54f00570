/** The meaning of checks and mutations, for stores that apply them in this process. */
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { u64Of, u64Value } from '../encoding/u64.ts';
import { KvError, type KvMutation, type KvStoredEntry, type KvWrite } from '../store.ts';

/** The effect of a write. `changes` maps keys, as binary strings, to their new entries, or to undefined if deleted. */
export type KvWriteEffect =
  | { readonly kind: 'check-failed'; readonly failedChecks: readonly number[] }
  | { readonly kind: 'changes'; readonly changes: ReadonlyMap<string, KvStoredEntry | undefined> };

/**
 * Computes what a write changes, without applying it. `current` returns the entry of a key that is given as a binary
 * string. Throws `type-mismatch`.
 */
export function evaluateWrite(
  { checks, mutations }: KvWrite,
  versionstamp: string,
  current: (key: string) => KvStoredEntry | undefined,
): KvWriteEffect {
  const failedChecks = checks.flatMap((check, index) =>
    current(binaryFromBytes(check.key))?.versionstamp === check.versionstamp ? [] : [index],
  );
  if (failedChecks.length > 0) return { kind: 'check-failed', failedChecks };
  const changes = new Map<string, KvStoredEntry | undefined>();
  for (const mutation of mutations) {
    const key = binaryFromBytes(mutation.key);
    if (mutation.kind === 'set-versionstamped') {
      const stamped = `${key}\x02${versionstamp}\0`;
      changes.set(stamped, applyMutation({ ...mutation, key: bytesFromBinary(stamped) }, undefined, versionstamp));
    } else {
      changes.set(key, applyMutation(mutation, changes.has(key) ? changes.get(key) : current(key), versionstamp));
    }
  }
  return { kind: 'changes', changes };
}

export function applyMutation(
  mutation: KvMutation,
  before: KvStoredEntry | undefined,
  versionstamp: string,
): KvStoredEntry | undefined {
  if (mutation.kind === 'delete') return undefined;
  const { key } = mutation;
  if ('value' in mutation) {
    const { value, expireAtMs } = mutation;
    return { key, encoding: value.encoding, data: value.data, versionstamp, expireAtMs };
  }
  const { kind, operand } = mutation;
  if (before === undefined) return { key, ...u64Value(operand), versionstamp };
  const stored = u64Of(before);
  if (stored === undefined) throw new KvError('type-mismatch', `${kind} needs a key whose value is a KvU64`);
  const [low, high] = stored < operand ? [stored, operand] : [operand, stored];
  const result = kind === 'sum' ? BigInt.asUintN(64, stored + operand) : kind === 'min' ? low : high;
  return { key, ...u64Value(result), versionstamp };
}

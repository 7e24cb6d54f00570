/** Optimistic concurrency control: decides whether a part of a transaction may commit, and what it would write. */
import { failed, MOVED, type Reply } from '../protocol/messages.ts';
import { containsKey, containsSpan, type Span } from '../protocol/spans.ts';
import type { Check, Mutation, Transaction } from '../protocol/transactions.ts';
import type { Lock } from './lock-table.ts';
import type { RangeState } from './range-state.ts';

/** The result of a command. `locked` stays on the leader, which waits for the lock or refuses the request. */
export type Result = Reply | { readonly kind: 'locked'; readonly lock: Lock };

/** Bounds the time for which one transaction can block the event loop of every replica. */
const VALIDATED_KEYS_MAX = 100_000;
/** The encoding of a little-endian 64-bit unsigned integer. */
const UINT64 = 2;

const CONFLICT: Reply = { kind: 'conflict' };
export const SNAPSHOT_EXPIRED: Reply = failed('snapshot-expired', 'the versions of the snapshot have been discarded');

/** Returns why the part cannot commit now, or undefined if it can. */
export function objectionTo(state: RangeState, part: Transaction): Result | undefined {
  const { span, locks } = state;
  const { reads, checks, mutations } = part;
  for (const read of reads) if (!containsSpan(span, read)) return MOVED;
  for (const check of checks) if (!containsKey(span, check.key)) return MOVED;
  for (const mutation of mutations) if (!containsSpan(span, mutation)) return MOVED;

  const changed = objectionToReads(state, part);
  if (changed !== undefined) return changed;
  if (locks.size > 0) {
    // Locks come before checks, because a lock's holder may have committed a value that is not applied here yet.
    let lock: Lock | undefined;
    for (const read of spansReadBy(part)) lock ??= locks.writerOf(read);
    for (const mutation of mutations) lock ??= locks.holderOf(mutation);
    if (lock !== undefined) return { kind: 'locked', lock };
  }
  if (checks.length === 0) return undefined;
  const failing = checks.filter((check) => !holds(state, check));
  return failing.length === 0 ? undefined : { kind: 'check-failed', checks: failing.map(({ index }) => index) };
}

export function spansReadBy({ reads, checks }: Transaction): readonly Span[] {
  return checks.length === 0 ? reads : [...reads, ...checks.map(({ key }) => ({ start: key, end: '' }))];
}

export function holds(state: RangeState, { key, timestamp, position }: Check): boolean {
  const version = state.versions.current(key);
  return version === undefined ? timestamp === 0 : version.timestamp === timestamp && version.position === position;
}

/** Checks whole spans, not only the keys that were returned, so that an inserted key (a phantom) is a conflict too. */
function objectionToReads(state: RangeState, { reads, readAt }: Transaction): Reply | undefined {
  if (reads.length === 0) return undefined;
  if (readAt < state.horizon) return SNAPSHOT_EXPIRED;
  let objection: Reply | undefined;
  let visited = 0;
  for (const read of reads) {
    state.versions.scan(read, false, (_, chain) => {
      if (chain[chain.length - 1]!.timestamp > readAt) objection = CONFLICT;
      else if (++visited > VALIDATED_KEYS_MAX) {
        objection = failed('too-large', `a transaction that writes may read at most ${VALIDATED_KEYS_MAX} keys`);
      }
      return objection === undefined;
    });
    if (objection !== undefined) break;
  }
  return objection;
}

/** Reduces the mutations to one `set` or `delete` per key. Returns undefined if an operand has the wrong type. */
export function writesOf(state: RangeState, mutations: readonly Mutation[]): readonly Mutation[] | undefined {
  if (mutations.length === 1 && mutations[0]!.kind === 'set') return mutations;
  const writes = new Map<string, Mutation>();
  for (const mutation of mutations) {
    const { kind, start } = mutation;
    if (kind === 'set' || kind === 'delete') writes.set(start, mutation);
    // The prefix keeps it apart from a key that equals the start of its span.
    else if (kind === 'set-versionstamped') writes.set(`\u0100${start}`, mutation);
    else {
      const earlier = writes.get(start);
      const present = earlier?.kind === 'delete' ? undefined : (earlier ?? state.versions.current(start));
      if (present !== undefined && (present.encoding !== UINT64 || present.data.length !== 8)) return undefined;
      const data = present === undefined ? mutation.data : combine(kind, present.data, mutation.data);
      writes.set(start, { kind: 'set', start, end: '', encoding: UINT64, data, expireAtMs: 0 });
    }
  }
  return [...writes.values()];
}

function combine(kind: 'sum' | 'min' | 'max', stored: Uint8Array, operand: Uint8Array): Uint8Array {
  const a = new DataView(stored.buffer, stored.byteOffset).getBigUint64(0, true);
  const b = new DataView(operand.buffer, operand.byteOffset).getBigUint64(0, true);
  if (kind !== 'sum') return a < b === (kind === 'min') ? stored : operand;
  const sum = new Uint8Array(8);
  new DataView(sum.buffer).setBigUint64(0, BigInt.asUintN(64, a + b), true);
  return sum;
}

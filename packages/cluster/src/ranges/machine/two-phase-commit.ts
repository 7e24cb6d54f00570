/**
 * Two-phase commit, with Spanner's structure (Corbett et al., OSDI 2012, section 4.2.1) and optimistic validation.
 *
 *     other ranges:  prepare (validate, lock) ............................ resolve (apply, unlock)
 *     home:                                     commit (validate, apply)                            forget
 *
 * The first of `commit` and `settle` in home's log decides the outcome. A transaction within one range is only a
 * `commit`. The commit's timestamp is requested after every `prepare` has been applied, so it is above the safe time at
 * which each lock was taken.
 */
import { DELETED, type TransactionCommand } from '../protocol/commands.ts';
import { failed, MOVED, OK, type Reply } from '../protocol/messages.ts';
import { containsKey, overlaps } from '../protocol/spans.ts';
import {
  ATTEMPT_WINDOW_TICKS,
  type Mutation,
  nameOf,
  type Stamp,
  TIMESTAMP_DIGITS,
  versionstampOf,
} from '../protocol/transactions.ts';
import type { RangeState } from './range-state.ts';
import { objectionTo, type Result, spansReadBy, writesOf } from './validation.ts';

type Named<K extends TransactionCommand['kind']> = Extract<TransactionCommand, { kind: K }>;

const ABORTED: Reply = { kind: 'aborted' };
const TYPE_MISMATCH = failed('type-mismatch', 'sum, min and max need a stored value that is a 64-bit unsigned integer');

export function prepare(state: RangeState, { id, anchor, part }: Named<'prepare'>): Result {
  // Two parts reach one range if the coordinator has not yet learned of a merge.
  if (state.locks.of(id) !== undefined) return MOVED;
  const reads = spansReadBy(part);
  const { exporting } = state;
  if (exporting?.phase === 'draining' && [...reads, ...part.mutations].some((span) => overlaps(span, exporting.span))) {
    return MOVED;
  }
  const objection = objectionTo(state, part);
  if (objection !== undefined) return objection;
  const writes = writesOf(state, part.mutations);
  if (writes === undefined) return TYPE_MISMATCH;
  state.locks.add({ id, anchor, lockedAt: state.safeTime, reads, writes });
  return OK;
}

export function commit(state: RangeState, command: Named<'commit'>, stamp: Stamp): Result {
  const { id, part, participants } = command;
  if (!containsKey(state.span, command.anchor)) return MOVED;
  const outcome = state.outcomes.of(id);
  if (Math.abs(stamp.timestamp - id.birth) > ATTEMPT_WINDOW_TICKS) return { kind: 'wrong-birth', now: stamp.timestamp };
  if (outcome !== 'open') return ABORTED;
  const objection = objectionTo(state, part);
  if (objection !== undefined) return objection;
  const writes = writesOf(state, part.mutations);
  if (writes === undefined) return TYPE_MISMATCH;
  write(state, writes, stamp);
  state.outcomes.record(id, stamp, command.settledBelow);
  if (participants.length > 0) {
    const decision = { id, stamp, participants };
    state.outcomes.decisions.set(nameOf(id), decision);
    state.observer?.decided(decision);
  }
  return committed(stamp);
}

export function settle(state: RangeState, { id, anchor }: Named<'settle'>): Reply {
  if (!containsKey(state.span, anchor)) return MOVED;
  const outcome = state.outcomes.of(id);
  if (typeof outcome === 'object') return committed(outcome);
  if (outcome === 'forgotten') return { kind: 'forgotten' };
  // The record stops a commit that is still on its way.
  state.outcomes.record(id, undefined, 0);
  return ABORTED;
}

export function resolve(state: RangeState, { id, key, stamp }: Named<'resolve'>): Reply {
  if (!containsKey(state.span, key)) return MOVED;
  const lock = state.locks.of(id);
  if (lock === undefined) return OK;
  state.locks.delete(lock);
  if (stamp !== undefined) {
    write(state, lock.writes, stamp);
    // Later batches were closed after this timestamp was issued, so theirs are greater.
    state.safeTime = Math.max(state.safeTime, stamp.timestamp);
  }
  state.observer?.unlocked(lock);
  return OK;
}

export function forget(state: RangeState, { ids }: Named<'forget'>): Reply {
  for (const id of ids) state.outcomes.decisions.delete(nameOf(id));
  return OK;
}

function committed({ timestamp, position }: Stamp): Reply {
  return { kind: 'committed', timestamp, position };
}

function write(state: RangeState, writes: readonly Mutation[], stamp: Stamp): void {
  const { timestamp, position } = stamp;
  for (const { kind, start, encoding, data, expireAtMs } of writes) {
    const key =
      kind === 'set-versionstamped' ? `${start.slice(0, -TIMESTAMP_DIGITS)}${versionstampOf(stamp)}\0` : start;
    state.write(key, { timestamp, position, encoding: kind === 'delete' ? DELETED : encoding, data, expireAtMs });
  }
}

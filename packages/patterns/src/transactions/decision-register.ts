/**
 * A replicated log for the coordinator of two-phase commit: a state machine to run on Raft or any other consensus log.
 * With it, transactions do not block while the coordinator's disk is unavailable, because another node takes over with
 * a higher generation.
 *
 * Gray, Lamport, "Consensus on Transaction Commit", ACM TODS 31(1), 2006, section 1, for the motivation; Corbett et
 * al., "Spanner", OSDI 2012, section 4.2.1, for a coordinator that is a replicated group.
 *
 * Every record carries its coordinator's generation. After a takeover, records from older generations are refused, so
 * the new coordinator recovers every decision that its predecessors will ever make.
 *
 * The state depends only on the order of the calls. Each call is O(1), except `records`, which is O(open transactions).
 */
import { assert } from '../base/index.ts';
import type { CoordinatorRecord, TransactionId } from './commit-protocol.ts';

export type DecisionCommand =
  /**
   * Apply this before the coordinator's `recover`. The generation must exceed all earlier ones; a Raft term will do.
   */
  | { readonly kind: 'take-over'; readonly generation: number }
  /** A record from the coordinator of this generation. If the result is `superseded`, pass that to the coordinator. */
  | { readonly kind: 'record'; readonly generation: number; readonly record: CoordinatorRecord };

/**
 * The replicated state of a two-phase commit coordinator's log, fenced by generation.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/ranges/machine/two-phase-commit.ts.
 */
export class DecisionRegister {
  #generation = 0;
  readonly #open = new Map<TransactionId, readonly string[]>();

  /** The generation of the newest coordinator, or 0 if there has been none. */
  get generation(): number {
    return this.#generation;
  }

  /** The commits that have not ended. A coordinator recovers from these, and a snapshot holds them and `generation`. */
  get records(): CoordinatorRecord[] {
    return [...this.#open].map(([transaction, participants]) => ({ kind: 'commit', transaction, participants }));
  }

  apply(command: DecisionCommand): 'done' | 'superseded' {
    if (command.kind === 'take-over') {
      // Reject NaN and unsafe integers: no later generation could exceed them.
      if (!Number.isSafeInteger(command.generation) || command.generation <= this.#generation) return 'superseded';
      this.#generation = command.generation;
      return 'done';
    }
    if (command.generation !== this.#generation) return 'superseded';
    const { record } = command;
    if (record.kind !== 'commit') this.#open.delete(record.transaction);
    // A commit without participants needs no acknowledgements or end record.
    else if (record.participants.length > 0) this.#open.set(record.transaction, record.participants);
    return 'done';
  }

  /** Fills an empty register from a snapshot. */
  load(generation: number, records: Iterable<CoordinatorRecord>): void {
    assert(this.#generation === 0 && this.#open.size === 0, 'only an empty register can be loaded');
    this.#generation = generation;
    for (const record of records) if (record.kind === 'commit') this.#open.set(record.transaction, record.participants);
  }
}

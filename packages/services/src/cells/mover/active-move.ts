import type { MoveRecord, MoveStep } from '@quorate/patterns/cells';
import { type CellMove, describeMove } from '../control/status.ts';
import type { CellMoveResult, MoveFailure } from './results.ts';
import { VerificationFailed } from './transfer.ts';

/** Attempts of a step before the move is rolled back. */
const ATTEMPTS_MAX = 3;
/** How long a step that cannot be rolled back is retried, before the move is left for a later mover. */
export const RETRY_MS = 30_000;

const PAUSED: readonly MoveStep[] = ['fencing', 'catching-up', 'cutting-over'];

/** What a mover knows about a move besides its durable record: its failures, and the length of its pause. */
export class ActiveMove {
  record: MoveRecord;
  /** True once this mover has given up on the move. */
  isAbandoned = false;
  readonly #buckets: number;
  #reason: MoveFailure | undefined;
  #error: unknown;
  #failures: { readonly count: number; readonly since: number } | undefined;
  #pausedAt: number | undefined;
  #pausedMs = 0;

  constructor(record: MoveRecord, buckets: number, now: number) {
    this.record = record;
    this.#buckets = buckets;
    if (record.step === 'rolling-back') this.#reason = 'interrupted';
    this.enter(record, now);
  }

  get description(): CellMove {
    return describeMove(this.record, this.#buckets);
  }

  get mayRollBack(): boolean {
    const { step } = this.record;
    return step === 'copying' || step === 'fencing' || step === 'catching-up';
  }

  get isFailing(): boolean {
    return this.isAbandoned || this.record.step === 'rolling-back';
  }

  enter(record: MoveRecord, now: number): void {
    this.record = record;
    this.#failures = undefined;
    // The kernel starts a rollback by itself only when the pause is too long.
    if (record.step === 'rolling-back') this.#reason ??= 'pause-exceeded';
    if (this.#pausedAt !== undefined) this.#pausedMs = now - this.#pausedAt;
    this.#pausedAt = PAUSED.includes(record.step) ? (this.#pausedAt ?? now) : undefined;
  }

  cancel(): void {
    this.#reason ??= 'cancelled';
  }

  /** Records a failed attempt, and returns whether to roll the move back. */
  fail(error: unknown, now: number): boolean {
    const { count, since } = this.#failures ?? { count: 0, since: now };
    this.#failures = { count: count + 1, since };
    if (!this.mayRollBack) {
      this.isAbandoned = now - since >= RETRY_MS;
      if (this.isAbandoned) [this.#reason, this.#error] = ['step-failed', error];
      return false;
    }
    this.#error = error;
    if (error instanceof VerificationFailed) this.#reason = 'verification-failed';
    else if (count + 1 >= ATTEMPTS_MAX) this.#reason = 'step-failed';
    return this.#reason !== undefined;
  }

  result(outcome: CellMoveResult['outcome']): CellMoveResult {
    const { step: _, ...move } = this.description;
    const [reason, error] = outcome === 'moved' ? [] : [this.#reason, this.#error];
    return { ...move, outcome, reason, error, pausedMs: Math.round(this.#pausedMs) };
  }
}

import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { postponedOutcome } from './endings.ts';
import type { ClaimedRun, Journal, Reservation } from './journal/journal.ts';
import { Postponed } from './journal/persist.ts';
import type { StepAttempt } from './steps/steps.ts';

type Run = Pick<ClaimedRun, 'definition' | 'id' | 'describe'> & { readonly journal: Journal };

/** Tracks the asynchronous work that an activation has started, and wakes its loop when some of it ends. */
export class PendingWork {
  /** The attempts that are running, by the key of their call. */
  readonly steps: Map<string, StepAttempt> = new Map();
  /** The transactions that are waiting for their place in the journal, in the order of their `commit` effects. */
  readonly commits: ((reservation: Promise<Reservation>) => void)[] = [];
  /** The number of steps, writes and messages in flight. */
  inFlight = 0;
  /**
   * The number of journal entries and transactions that are being written. The activation asks the kernel for its next
   * action only when this is 0.
   */
  writes = 0;
  /** Set if any tracked work has failed, or the claim has ended. The activation's loop then throws this error. */
  failure: { readonly error: unknown } | undefined;
  /**
   * Set once the run must start no more work. When nothing is in flight, the activation calls this function to get the
   * outcome that ends the claim.
   */
  halt: (() => QueueOutcome) | undefined;
  readonly #run: Run;
  readonly #wake: () => void;

  constructor(run: Run, wake: () => void) {
    this.#run = run;
    this.#wake = wake;
  }

  track(work: Promise<unknown>): void {
    this.inFlight++;
    work.then(this.#end, this.#fail);
  }

  trackWrite(written: Promise<void>): void {
    this.inFlight++;
    this.writes++;
    written.then(this.#endWrite, this.#failWrite);
  }

  /** Tracks an attempt until it calls `endStep`. */
  addStep(step: StepAttempt): void {
    this.inFlight++;
    this.steps.set(step.callKey, step);
  }

  /** @param failure Set if the outcome of the attempt could not be written. */
  endStep(step: StepAttempt, failure?: { readonly error: unknown }): void {
    if (this.steps.get(step.callKey) === step) this.steps.delete(step.callKey);
    if (failure === undefined) this.#end();
    else this.#fail(failure.error);
  }

  readonly #end = (): void => {
    this.inFlight--;
    this.#wake();
  };

  readonly #fail = (error: unknown): void => {
    if (error instanceof Postponed) this.halt ??= () => postponedOutcome(this.#run, error);
    else this.failure ??= { error };
    this.#end();
  };

  readonly #endWrite = (): void => {
    this.writes--;
    this.#end();
  };

  readonly #failWrite = (error: unknown): void => {
    this.writes--;
    this.#fail(error);
  };

  async reserveNow(): Promise<Reservation> {
    this.writes++;
    const reservation = await this.#run.journal.reserve();
    const { end } = reservation;
    // `end` is called exactly once for each reservation, so it can decrement `writes` unconditionally.
    reservation.end = () => {
      end();
      this.writes--;
      this.#wake();
    };
    return reservation;
  }
}

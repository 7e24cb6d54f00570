import type { Context } from '../../runtime/context.ts';
import type { StoredWork } from '../../runtime/handlers/work-hooks.ts';
import { ProcessDirectory, type ProcessTask } from '../../runtime/process-directory.ts';
import { WarningThrottle, type WorkFields } from '../../runtime/warnings.ts';

/** With the default delays, the attempt after these starts a quarter of a minute after the first. */
const FAILURES_TOLERATED = 4;
/** Requests must fail for longer than one timeout before the outbox counts as stalled. */
const STALLED_MS = 15_000;
/** A problem that concerns single messages is reported again after this time. */
const REPEAT_MS = 3_600_000;

/** The warnings of one relay. No caller awaits a delivery, so these are the only sign of its failures. */
export class RelayWarnings {
  readonly #context: Context<unknown>;
  readonly #outbox: string;
  /** The failed deliveries since the last successful one. */
  #streak = { failures: 0, isReported: false };
  #lastError = '';
  /** Since when each kind of request has been failing. Other kinds may succeed meanwhile. */
  #stall: { readonly since: Map<string, number>; isReported: boolean } | undefined;
  readonly #throttle: WarningThrottle;

  constructor(context: Context<unknown>, outbox: string) {
    this.#context = context;
    this.#outbox = outbox;
    this.#throttle = new WarningThrottle(context.env.clock, REPEAT_MS);
  }

  /** Lists the relay among the tasks of this process, with its error while every delivery fails. */
  publish(ended: AbortSignal): void {
    this.#context.state(ProcessDirectory).addTask(ended, (): ProcessTask => {
      const { failures: count } = this.#streak;
      const failure = count > FAILURES_TOLERATED ? { count, error: this.#lastError } : undefined;
      return { kind: 'relay', name: this.#outbox, failure };
    });
  }

  delivered(): void {
    if (this.#streak.failures === 0) return;
    if (this.#streak.failures > FAILURES_TOLERATED) this.#context.state(ProcessDirectory).taskChanged();
    this.#streak = { failures: 0, isReported: false };
  }

  /** Without this, a wrong address would be reported only an hour later, with the first dead letter. */
  failed(attempt: number, why: string, error: unknown, work: StoredWork | undefined): void {
    const streak = this.#streak;
    streak.failures += 1;
    this.#lastError = why;
    if (streak.failures === FAILURES_TOLERATED + 1) this.#context.state(ProcessDirectory).taskChanged();
    if (streak.isReported || Math.min(attempt, streak.failures) <= FAILURES_TOLERATED) return;
    streak.isReported = true;
    this.#warn(
      `the last ${streak.failures} deliveries of outbox ${this.#outbox} have all failed: ${why}`,
      error,
      work && this.#context.hooks.fieldsOf(work),
    );
  }

  /**
   * @param inFlight Set if other deliveries succeeded meanwhile, so that this one may only have waited behind them.
   */
  timedOut(id: string, sendMs: number, inFlight: number | undefined): void {
    if (!this.#throttle.isDue(inFlight === undefined ? 'timeout' : 'queued')) return;
    const advice =
      inFlight === undefined
        ? `Message ${id} blocks its key meanwhile: check the receiver, and pass the delivery's signal to its requests`
        : `Time spent waiting for a rate limit or a pool counts: lower concurrentMax (${inFlight} are in flight), or raise runMaxMs`;
    this.#warn(`a delivery of outbox ${this.#outbox} timed out after ${sendMs} ms and will be retried. ${advice}`);
  }

  deadLettered(why: string, error: unknown, work: StoredWork | undefined): void {
    if (this.#throttle.isDue('dead letter'))
      this.#warn(
        `outbox ${this.#outbox} dead-lettered a message (deadLetters() lists it and any later ones): ${why}`,
        error,
        work && this.#context.hooks.fieldsOf(work, 'dead'),
      );
  }

  isolating(crashes: number): void {
    this.#warn(
      `the last ${crashes} relays of outbox ${this.#outbox} crashed or lost their lease soon after starting: to find a poison message, the oldest are delivered one at a time, for up to a minute`,
    );
  }

  requestSucceeded(kind: string): void {
    this.#stall?.since.delete(kind);
    if (this.#stall?.since.size === 0) this.#stall = undefined;
  }

  /** The health monitor does not see this as an outage while the relay's lease is still being renewed. */
  requestFailed(kind: string, sentAt: number, { message }: Error): void {
    this.#stall ??= { since: new Map(), isReported: false };
    const since = this.#stall.since.getOrInsert(kind, sentAt);
    if (this.#stall.isReported || this.#context.env.clock.monotonic() - since < STALLED_MS) return;
    this.#stall.isReported = true;
    this.#warn(
      `outbox ${this.#outbox} is stalled: ${message}. The table or a row may be locked, or a message may be too large for the connection; the relay keeps retrying`,
    );
  }

  #warn(message: string, error?: unknown, work?: WorkFields): void {
    this.#context.warnings.emit('QUORATE_OUTBOX', message, error, work);
  }
}

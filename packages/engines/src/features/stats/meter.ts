import type { Instant } from '@quorate/patterns/base';
import type { Context } from '../../runtime/context.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { type AddedCounter, type BacklogProbe, Recorder } from './recorder.ts';
import type { Part, Tally } from './series.ts';
import { MINUTE_MS, minuteOf, type Subject } from './storage.ts';

/** One failed attempt. */
export interface Failure {
  readonly outcome: 'retried' | 'failed';
  readonly error: ErrorDetails;
  /** The stored id of the job or run. */
  readonly jobId?: string | undefined;
  readonly attempt: number;
  /** How long its retry waits. */
  readonly delayMs?: number | undefined;
  /** The step, if the meter is that of its workflow. */
  readonly step?: string | undefined;
}

/** Records the figures of one queue, workflow, step name, stream or consumer group. */
export class Meter {
  readonly #context: Context<unknown>;
  readonly #recorder: Recorder;
  readonly #subject: Subject;
  readonly #part: Part;
  readonly #probe: BacklogProbe | undefined;
  #counter: AddedCounter | undefined;
  #tally: Tally | undefined;
  #epoch = -1;
  #validUntil = 0;

  /**
   * Returns undefined if statistics are turned off.
   *
   * @param probe Measures the backlog at the end of each minute in which the meter is used.
   */
  static of(context: Context<unknown>, subject: Subject, part: Part = null, probe?: BacklogProbe): Meter | undefined {
    return context.recordsStats ? new Meter(context, subject, part, probe) : undefined;
  }

  private constructor(context: Context<unknown>, subject: Subject, part: Part, probe: BacklogProbe | undefined) {
    this.#context = context;
    this.#recorder = context.state(Recorder);
    this.#subject = subject;
    this.#part = part;
    this.#probe = probe;
  }

  /** Returns the tally of the current minute. Pass `now` if it is at hand, since this is called for every job. */
  tally(now: Instant = this.#context.env.clock.monotonic()): Tally {
    if (now < this.#validUntil && this.#epoch === this.#recorder.epoch) return this.#tally!;
    const nowMs = this.#recorder.now();
    this.#tally = this.#recorder.seriesOf(this.#subject, this.#probe).boundedTally(this.#part, minuteOf(nowMs));
    if (this.#counter !== undefined) this.#recorder.expectAdded(this.#subject, this.#counter);
    this.#epoch = this.#recorder.epoch;
    this.#validUntil = this.#context.env.clock.monotonic() + MINUTE_MS - (nowMs % MINUTE_MS);
    return this.#tally;
  }

  /** Leaves `added` to a function that is called at the end of each minute in which the meter is used. */
  countingWith(counter: AddedCounter): this {
    this.#counter = counter;
    return this;
  }

  /** @param ids The stored ids of new jobs or runs. */
  addedJobs(ids: readonly string[], isInTransaction: boolean): void {
    if (ids.length === 0) return;
    if (isInTransaction) return this.#recorder.addUncommitted(this.#subject, ids, this.#probe);
    this.#recorder.uncommitted.forget(this.#subject, ids);
    this.tally().added += ids.length;
  }

  /** See {@link Uncommitted.markBrief}. */
  markBrief(): Promise<void> {
    return this.#recorder.uncommitted.markBrief(this.#subject);
  }

  failure({ outcome, error, jobId, attempt, delayMs = 0, step }: Failure): void {
    const [tally, atMs] = [this.tally(), Math.floor(this.#recorder.now())];
    const series = this.#recorder.seriesOf(this.#subject, this.#probe);
    const key = series.groupOf(error, { atMs, jobId, part: step ?? this.#part ?? undefined });
    tally.addErrors(key, { retried: 0, failed: 0, [outcome]: 1, firstMs: atMs, lastMs: atMs });
    if (outcome !== 'retried') return;
    tally.attemptMax = Math.max(tally.attemptMax, attempt);
    tally.delayMaxMs = Math.max(tally.delayMaxMs, Math.ceil(delayMs));
  }

  /**
   * See {@link Recorder.addWorker}.
   *
   * @param isBusy While it is true, the backlog is measured even if no job starts or ends.
   */
  addWorker(isBusy?: () => boolean): () => Promise<void> | undefined {
    return this.#recorder.addWorker(() => void (isBusy?.() && this.tally()));
  }
}

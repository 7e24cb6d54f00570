/** Records the statistics of jobs, and of the runs that are stored as jobs. */
import type { Instant } from '@quorate/patterns/base';
import { MERGED_COUNT_MAX, type QueueOutcome } from '../../../ports/queue-store.ts';
import { readEach } from '../../../runtime/async/read-each.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { type ErrorDetails, errorDetailsOf } from '../../../runtime/errors/error-details.ts';
import { REQUEST_TIMEOUT_MS, withTimeouts } from '../../../runtime/intercept.ts';
import { queueStoreOf } from '../../queue-jobs/store.ts';
import { Meter } from '../../stats/meter.ts';
import type { BacklogProbe } from '../../stats/recorder.ts';
import { countingKeyOf, minuteOf, queueOfSubject, type Subject } from '../../stats/storage.ts';
import { LOOKUP_MAX_MS } from '../../stats/uncommitted.ts';
import type { Attempt, WorkerConfig } from './attempt.ts';
import { FINAL_ERROR, STORED_ERROR, type WithFinalError } from './hooks.ts';

/** The backlog is counted only up to this number, because counting takes time in proportion to the count. */
const BACKLOG_MAX = 100_000;
const OTHER_STATES = { delayed: 1, running: 1, completed: 1, dead: 1, cancelled: 1 };
/**
 * The period for which a failure is reported to operators as a problem. If retention deletes a failed job sooner, the
 * statistics count the failure as `discarded`.
 */
const REPORTED_MS = 3_600_000;
/**
 * The interval between calls of `markBrief`. A producer counts a job added in a transaction only after finding it in
 * the queue. If retention may delete the job first, `markBrief` tells producers to count it anyway. The mark lasts at
 * least an hour.
 */
const MARK_MS = 1_800_000;

/** The property under which a workflow attaches the statistics of a finished run to the outcome of its claim. */
export const RUN_END: unique symbol = Symbol('run end');

export interface WithRunEnd {
  readonly [RUN_END]?: { readonly hasCompleted: boolean; readonly tookMs: number; readonly startsNext: boolean };
}

/**
 * Returns the name under which a queue's statistics are recorded. A workflow's queue uses its own name. Other internal
 * queues have no statistics, and return undefined.
 */
export function subjectOfQueue(name: string): Subject | undefined {
  if (name.startsWith('workflow/')) return name as Subject;
  return name.startsWith('quorate/') || name.startsWith('workflow-signals/') ? undefined : `queue/${name}`;
}

/**
 * Counts the waiting jobs of each queue in `subjects`. All queues are first counted together, up to `MERGED_COUNT_MAX`
 * each. A longer queue is expensive to count, so only one process counts it in each minute. The other processes omit it
 * from their result.
 */
export const countWaiting: BacklogProbe = async (context, subjects) => {
  const count = async (subject: Subject, limit: number): Promise<number> => {
    const counts = () => queueStoreOf(context).counts(queueOfSubject(subject), limit, OTHER_STATES);
    return (await withTimeout(context.env, REQUEST_TIMEOUT_MS, 'counting jobs', counts)).waiting;
  };
  const short = await readEach(subjects, (subject) => count(subject, MERGED_COUNT_MAX));
  const backlogs: [Subject, null, number][] = [];
  for (const [at, subject] of subjects.entries())
    if (short[at]! < MERGED_COUNT_MAX) backlogs.push([subject, null, short[at]!]);
    else if (await claimCounting(context, subject)) backlogs.push([subject, null, await count(subject, BACKLOG_MAX)]);
  return backlogs;
};

async function claimCounting({ env, backend, serverClock }: Context<unknown>, subject: Subject): Promise<boolean> {
  const key = countingKeyOf(minuteOf(serverClock.now()), subject);
  return (await withTimeouts(env, backend.records).put(key, new TextEncoder().encode('{}'), 0n)).stored;
}

type Config = Pick<WorkerConfig<unknown>, 'context' | 'name' | 'settings'> & { readonly handler: { kind: string } };
type Counted = Pick<
  Attempt<unknown>,
  'job' | 'since' | 'receivedAt' | 'renewedAt' | 'tookMs' | 'mayBeCompleted' | 'history'
>;

/**
 * Whether this worker's retention may delete a finished job before its producer has counted it. A producer that adds a
 * job in a transaction counts it only after looking it up, because the transaction may have rolled back.
 */
function keepsBriefly({ context: { backend }, settings }: Config): boolean {
  const { keepMs = Number.POSITIVE_INFINITY, keepDeadMs, keepMax, keepDeadMax } = settings;
  const hasTransactions = (backend.queues?.completeWithin ?? backend.syncTransactions) !== undefined;
  return hasTransactions && (Math.min(keepMs, keepDeadMs) < LOOKUP_MAX_MS || (keepMax ?? keepDeadMax) !== undefined);
}

/** The statistics of one worker. */
export class JobStats {
  /**
   * Call this when the worker has stopped. If it was the coordinator's last worker or consumer, this writes the
   * statistics. It never rejects.
   */
  readonly end: () => Promise<void> | undefined;
  readonly #config: Config;
  readonly #meter: Meter;
  readonly #isOfRuns: boolean;
  #markAt: number;

  /** Returns undefined if the worker records nothing. */
  static of(config: Config, isBusy: () => boolean): JobStats | undefined {
    const subject = subjectOfQueue(config.name);
    const meter = subject && Meter.of(config.context, subject, null, countWaiting);
    return meter && new JobStats(config, meter, isBusy);
  }

  private constructor(config: Config, meter: Meter, isBusy: () => boolean) {
    this.#config = config;
    this.#meter = meter;
    this.#isOfRuns = config.handler.kind === 'outcome';
    this.#markAt = keepsBriefly(config) ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
    this.end = meter.addWorker(isBusy);
  }

  started({ job: { waitedMs }, since, receivedAt }: Pick<Counted, 'job' | 'since' | 'receivedAt'>): void {
    const tally = this.#meter.tally(since);
    if (waitedMs !== undefined) tally.wait.add(waitedMs + (since - receivedAt));
    if (since < this.#markAt) return;
    this.#markAt = since + MARK_MS;
    void this.#meter.markBrief();
  }

  /**
   * Records the end of an attempt.
   *
   * @param response `applied` if the store applied the settlement. Otherwise `repeated` if the request was a retry, and
   * `rejected` if it was not.
   */
  settled(
    attempt: Counted,
    outcome: QueueOutcome & WithFinalError & WithRunEnd,
    response: 'applied' | 'rejected' | 'repeated',
    now: Instant,
  ): void {
    // If the store refuses to settle a claim that has not expired, this attempt must have ended the claim itself: in
    // its transaction, or with an earlier request whose response was lost.
    const isOwnEnd = response !== 'applied' && now - attempt.renewedAt < this.#config.settings.ttlMs;
    const isCommitted = attempt.mayBeCompleted && (isOwnEnd || outcome.kind === 'complete');
    if (!(response === 'applied' || isCommitted || (response === 'repeated' && isOwnEnd))) return;
    if (this.#isOfRuns) this.#runSettled(attempt, outcome, now);
    else if (isCommitted || outcome.kind !== 'release') {
      const tally = this.#meter.tally(now);
      if (attempt.tookMs !== undefined) tally.run.add(attempt.tookMs);
      if (isCommitted || outcome.kind === 'complete') tally.completed++;
      else this.#failure(attempt, outcome, attempt.history.lastError!);
    }
  }

  #runSettled(attempt: Counted, outcome: QueueOutcome & WithFinalError & WithRunEnd, now: Instant): void {
    const [tally, end] = [this.#meter.tally(now), outcome[RUN_END]];
    if (end !== undefined) {
      tally.run.add(end.tookMs);
      tally.completed += Number(end.hasCompleted);
      tally.added += Number(end.startsNext);
    }
    if (FINAL_ERROR in outcome)
      this.#failure(attempt, outcome, outcome[STORED_ERROR] ?? errorDetailsOf(outcome[FINAL_ERROR]));
    else if ('error' in outcome)
      this.#failure(attempt, outcome, {
        name: 'Error',
        message: this.#config.context.values.inspectText(outcome.error),
      });
  }

  #failure({ job }: Counted, outcome: QueueOutcome, error: ErrorDetails): void {
    const { kind } = outcome;
    const { keepMs = Number.POSITIVE_INFINITY, keepDeadMs, keepDeadMax } = this.#config.settings;
    const delayMs = outcome.kind === 'retry' ? outcome.delayMs : undefined;
    this.#meter.failure({
      outcome: kind === 'retry' ? 'retried' : 'failed',
      error,
      jobId: job.id,
      attempt: job.attempt,
      delayMs,
    });
    const keptMs = kind === 'complete' ? keepMs : kind === 'fail' && keepDeadMax !== 0 ? keepDeadMs : 0;
    // A run that has missed its deadline is cancelled, and the problems search only the latest cancelled runs.
    const isCancelled = outcome.kind === 'complete' && outcome.hasFailed === false;
    if (kind !== 'retry' && (keptMs < REPORTED_MS || isCancelled)) this.#meter.tally().discarded++;
  }
}

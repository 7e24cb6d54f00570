/**
 * Handles the timers of schedules, beside a worker of their queue or workflow.
 *
 * A time is started first and recorded afterwards. A crash in between repeats the start, which the id of the run or job
 * makes harmless. Only the record's `nextAt` is ever started, so the next worker knows what may have been started.
 */

import { Batcher } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import type { QueueJobState, QueueOutcome, StoredQueueJob } from '../../ports/queue-store.ts';
import { batchedRecords } from '../../runtime/async/batched-records.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isOutage, isTransient } from '../../runtime/errors/classify.ts';
import { errorText } from '../../runtime/errors/error-details.ts';
import { CALLER, type OnBehalf } from '../../runtime/handlers/caller.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { clampDuration } from '../../runtime/validation/arguments.ts';
import { type ChosenTime, chooseTime } from '../calendar/missed.ts';
import type { HeldJob } from '../queue/worker/attempt.ts';
import { type Companion, companionQueueOf } from '../queue-jobs/companion-queues.ts';
import { storedIdOf } from '../queue-jobs/job-ids.ts';
import { type JobOptionsFor, jobOptionsFor } from '../queue-jobs/job-options.ts';
import { queueStoreOf } from '../queue-jobs/store.ts';
import { FailingSchedules } from './failing.ts';
import type { ScheduleDefinition } from './options.ts';
import {
  holdUpOf,
  lastStarted,
  type ScheduleRecord,
  ScheduleRules,
  type StoredOutcome,
  startedIdOf,
} from './record.ts';
import { type Change, type Found, ScheduleStore, TIMER_QUEUE_PREFIX, type Timer, UNNAMED_MAX_MS } from './store.ts';

const START = new Operation('schedule.start');
const SKIP = new Operation('schedule.skip');

const TIMERS_AT_ONCE = 200;
const RETRY_MIN_MS = 100;
/** The longest waits before another attempt: after a transient error or for a previous run, and after other errors. */
const SOON_MS = 5000;
const LATER_MS = 60_000;
/** A run or job that is unfinished at this many further times holds its schedule up. */
const OUTLASTED_MAX = 3;
/** A write waits for a transaction that is changing the schedule. Repeating it would only occupy more connections. */
const WRITE_TIMEOUT_MS = 30_000;
const DONE: QueueOutcome = { kind: 'complete', result: undefined };

/** What the schedules of a queue or workflow start. */
export interface ScheduleTarget {
  readonly queue: string;
  /** The name of the queue or workflow. */
  readonly name: string;
  /** As in messages: `workflow reports`. */
  readonly subject: string;
  /** The states in which a job makes a time with `overlap: 'skip'` skip. */
  readonly unfinished: readonly QueueJobState[];
  /** Returns the error of a job that has failed. */
  failureOf(job: StoredQueueJob): string | undefined;
  /** Adds a job with this id, unless one exists in any state. `input` is as it is stored. */
  start(
    id: string,
    input: string | undefined,
    options: JobOptionsFor<'schedule'> & Pick<ScheduleDefinition, 'tags'> & OnBehalf,
  ): Promise<unknown>;
}

export function scheduleCompanion(context: Context<unknown>, target: ScheduleTarget): Companion {
  return {
    queue: companionQueueOf(TIMER_QUEUE_PREFIX, target.queue),
    concurrentMax: TIMERS_AT_ONCE,
    isRecurring: true,
    handler() {
      const timers = new Timers(context, target);
      return (held) => timers.handle(held);
    },
  };
}

/** One claim of a timer. */
interface TimerClaim {
  readonly id: string;
  readonly held: HeldJob;
  /** The record as it was last read or written. */
  found: Found;
}

const releaseFor = (delayMs: number): QueueOutcome => ({
  kind: 'release',
  delayMs: clampDuration(Math.max(1, Math.ceil(delayMs))),
});

/** The longer something has been waiting, the longer it waits before the next attempt. */
const retryAfter = (waitedMs: number, maxMs: number): QueueOutcome =>
  releaseFor(Math.min(maxMs, Math.max(RETRY_MIN_MS, waitedMs / 2)));

class Timers {
  readonly #context: Context<unknown>;
  readonly #target: ScheduleTarget;
  readonly #store: ScheduleStore<unknown>;
  readonly #rules: ScheduleRules;
  readonly #failing: FailingSchedules;
  readonly #states: Batcher<string, QueueJobState | undefined>;

  constructor(context: Context<unknown>, target: ScheduleTarget) {
    this.#context = context;
    this.#target = target;
    const records = batchedRecords(context.backend.records, {
      concurrentMax: 1,
      sendBatch: (send) => withTimeout(context.env, REQUEST_TIMEOUT_MS, 'request for schedules', send),
      sendAlone: (send) => context.limiters.calls('queue').run(send),
    });
    this.#store = new ScheduleStore(context, target.queue, WRITE_TIMEOUT_MS, records);
    this.#rules = context.state(ScheduleRules);
    this.#failing = new FailingSchedules(context, target.queue);
    this.#states = new Batcher({ concurrentMax: 1, itemsMax: TIMERS_AT_ONCE, send: (ids) => this.#readStates(ids) });
  }

  async handle(held: HeldJob): Promise<QueueOutcome> {
    const timer: Timer = JSON.parse(held.job.data);
    const claim: TimerClaim = { id: timer.id, held, found: { record: undefined, revision: 0n } };
    try {
      await this.#context.serverClock.refresh();
      claim.found = await this.#store.read(timer.id);
      if (claim.found.record?.timer !== held.job.id) return await this.#unnamed(timer, claim.found);
      const waiting = await this.#handleDue(claim, claim.found.record);
      const { last, isHeldUp: wasHeldUp } = claim.found.record ?? {};
      const mayBeHeldUp = waiting !== undefined || wasHeldUp === true || last?.outcome === 'skipped';
      const isHeldUp = mayBeHeldUp && (await this.#checkHoldUp(claim));
      if (!isHeldUp) this.#failing.resolved(timer.id);
      if (waiting !== undefined) return waiting;
      // Crashes would add up over the life of a timer, and make it a suspect.
      if (held.job.crashes > 0) await this.#change(claim, (record) => record && this.#rules.withNewTimer(record));
      const { record } = claim.found;
      if (record?.timer !== held.job.id) return DONE;
      // The report must be renewed, and must end soon after its cause.
      return releaseFor(Math.min(record.nextAt! - this.#now, isHeldUp ? LATER_MS : Infinity));
    } catch (error) {
      return this.#failed(claim, error);
    }
  }

  get #now(): number {
    return Math.floor(this.#context.serverClock.now());
  }

  /** The timer has been replaced, or it is ahead of its record. */
  async #unnamed({ id, ahead }: Timer, { record, revision }: Found): Promise<QueueOutcome> {
    const ageMs = this.#now - (ahead?.atMs ?? 0);
    if (ahead?.revision === `${revision}` && ageMs < UNNAMED_MAX_MS) return retryAfter(ageMs, LATER_MS);
    await this.#store.restoreTimer(id, record);
    return DONE;
  }

  /** Handles one time, if one is due. Returns an outcome only if that time has to wait. */
  async #handleDue(claim: TimerClaim, record: ScheduleRecord): Promise<QueueOutcome | undefined> {
    const { id } = claim;
    const now = this.#now;
    const due = record.nextAt!;
    if (due > now) return undefined;
    const { scheduledAt, isMissed } = this.#choose(record, due, now);
    if ((scheduledAt > due || isMissed) && (await this.#stateOf(id, due)) !== undefined)
      return this.#record(claim, due, 'started');
    if (scheduledAt > due) {
      const missedSince = record.missedSince ?? due;
      await this.#change(claim, (found) =>
        found?.nextAt === due && found.timer === record.timer
          ? this.#rules.movedTo(found, scheduledAt, missedSince)
          : found,
      );
    }
    const current = claim.found.record;
    if (current?.nextAt !== scheduledAt || current.timer !== record.timer) return undefined;
    if (isMissed) return this.#record(claim, scheduledAt, 'missed');
    const previous = current.definition.overlap === 'skip' ? lastStarted(current) : undefined;
    if (previous !== undefined && (await this.#isUnfinished(id, previous))) {
      // The times of a backlog run one after another. Otherwise the first would make all others skip.
      const isBacklog = current.definition.missed === 'all' && scheduledAt <= previous.at;
      return isBacklog ? retryAfter(now - previous.at, SOON_MS) : this.#record(claim, scheduledAt, 'skipped');
    }
    if (claim.held.interruption === 'lost') return releaseFor(0);
    const { input: stored, context: storedContext, tags } = current.definition;
    // Neither the new job nor the schedule may go on needing the key with which the input was first encoded.
    const input = stored && this.#context.values.reseal(stored);
    const context = storedContext && this.#context.values.reseal(storedContext);
    const options = { ...jobOptionsFor('schedule', current.definition), tags, [CALLER]: { context } };
    const start = (): Promise<unknown> => this.#target.start(startedIdOf(id, scheduledAt), input, options);
    await (START.isObserved ? START.trace(this.#callOf(id, scheduledAt), start) : start());
    return this.#record(claim, scheduledAt, 'started', (latest) =>
      latest.definition.input === stored && latest.definition.context === storedContext
        ? { ...latest, definition: { ...latest.definition, input, context } }
        : latest,
    );
  }

  /** Reports a schedule whose latest run or job is stuck, or has outlasted several times. Returns whether it is. */
  async #checkHoldUp(claim: TimerClaim): Promise<boolean> {
    const { id, found } = claim;
    const previous = found.record?.definition.overlap === 'skip' ? lastStarted(found.record) : undefined;
    const state = previous && (await this.#stateOf(id, previous.scheduledAt));
    let time = previous?.at;
    for (let count = 0; count < OUTLASTED_MAX && time !== undefined; count++)
      time = this.#rules.next(found.record!, time);
    const isLong = state === 'dead' || (time ?? Infinity) <= this.#now;
    const isHeldUp = (isLong && state !== undefined && this.#target.unfinished.includes(state)) || undefined;
    await this.#change(claim, (record) =>
      record !== undefined && record.isHeldUp !== isHeldUp && lastStarted(record)?.at === previous?.at
        ? { ...record, isHeldUp }
        : record,
    );
    const text = claim.found.record && holdUpOf(id, claim.found.record);
    if (text !== undefined) this.#failing.failed(id, text);
    return text !== undefined;
  }

  #choose(record: ScheduleRecord, due: number, now: number): ChosenTime {
    const { definition, resumedAt } = record;
    const last = (until: number): number | undefined => this.#rules.last(record, until);
    return chooseTime({ calendar: { last }, missed: definition.missed }, due, now, { blockedUntil: resumedAt });
  }

  async #record(
    claim: TimerClaim,
    scheduledAt: number,
    outcome: StoredOutcome['outcome'],
    update = (record: ScheduleRecord): ScheduleRecord => record,
  ): Promise<undefined> {
    const last = { scheduledAt, at: this.#now, outcome, missedSince: claim.found.record?.missedSince };
    await this.#change(claim, (record) => record && this.#rules.handled(update(record), last));
    if (outcome !== 'started' && SKIP.isObserved) SKIP.begin({ ...this.#callOf(claim.id, scheduledAt), outcome })();
    return undefined;
  }

  #callOf(id: string, scheduledAt: number) {
    return { engine: this.#context.backend.name, name: this.#target.queue, id, scheduledAt: new Date(scheduledAt) };
  }

  async #change(claim: TimerClaim, change: Change): Promise<void> {
    claim.found = await this.#store.change(claim.id, change, undefined, claim.found);
  }

  /** The time stays due. Never rejects. */
  async #failed(claim: TimerClaim, error: unknown): Promise<QueueOutcome> {
    const { warnings, values, hooks } = this.#context;
    const { record } = claim.found;
    const waitedMs = this.#now - (record?.nextAt ?? 0);
    // The health monitor reports outages.
    if (isOutage(error) || isTransient(error)) return retryAfter(record === undefined ? 0 : waitedMs, SOON_MS);
    const message = `schedule ${claim.id} of ${this.#target.subject} cannot start, and keeps trying: ${reasonOf(error)}`;
    const context = record?.definition.context;
    const work = { kind: 'schedule', name: this.#target.name, id: claim.id, attempt: 1, context } as const;
    const key = `schedule ${this.#target.queue} ${reasonOf(error)}`;
    warnings.once('QUORATE_QUEUE', message, { key, error, work: hooks.fieldsOf(work, 'stuck') });
    this.#failing.failed(claim.id, reasonOf(error));
    // The record keeps its error until a time has been handled, so further attempts are not reported.
    if (record !== undefined && record.error === undefined) {
      hooks.failed(work, 'stuck', error);
    }
    const text = values.encodeText(errorText(error));
    const note: Change = (found) => (found?.timer === claim.held.job.id ? { ...found, error: text } : found);
    if (record !== undefined) await this.#change(claim, note).catch(() => {});
    return retryAfter(waitedMs, LATER_MS);
  }

  async #isUnfinished(id: string, { scheduledAt }: StoredOutcome): Promise<boolean> {
    const state = await this.#stateOf(id, scheduledAt);
    return state !== undefined && this.#target.unfinished.includes(state);
  }

  #stateOf(id: string, scheduledAt: number): Promise<QueueJobState | undefined> {
    return this.#states.add(storedIdOf(this.#target.queue, startedIdOf(id, scheduledAt)));
  }

  async #readStates(ids: readonly string[]): Promise<(QueueJobState | undefined)[]> {
    const { queue, subject } = this.#target;
    const read = () => queueStoreOf(this.#context).get(queue, [...new Set(ids)], 0);
    const jobs = await withTimeout(this.#context.env, REQUEST_TIMEOUT_MS, `request for ${subject}`, read);
    const states = new Map(jobs.map(({ id, state }) => [id, state]));
    return ids.map((id) => states.get(id));
  }
}

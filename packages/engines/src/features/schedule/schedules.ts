import { ANY, throws } from '@quorate/patterns/base';
import { sendRequest } from '../../runtime/async/pending-request.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { asUnknown, EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { CALLER } from '../../runtime/handlers/caller.ts';
import {
  boundary,
  checked,
  checkFrom,
  checkInteger,
  checkName,
  type Names,
} from '../../runtime/validation/arguments.ts';
import { refuseReserved } from '../../runtime/validation/reserved-names.ts';
import { checkMissed } from '../calendar/missed.ts';
import { checkNewZone } from '../calendar/zone.ts';
import { storedIdOf } from '../queue-jobs/job-ids.ts';
import { JOB_OPTIONS, jobOptionsFor } from '../queue-jobs/job-options.ts';
import { newJob } from '../queue-jobs/new-jobs.ts';
import type { QueueSchema } from '../queue-jobs/schema.ts';
import { SchemaOutputs } from '../queue-jobs/schema-output.ts';
import { queueStoreOf } from '../queue-jobs/store.ts';
import { withLastFailures } from './last-failures.ts';
import type { ScheduleCallOptions, ScheduleDefinition, ScheduleInfo, ScheduleListOptions } from './options.ts';
import {
  holdUpOf,
  lastStarted,
  type ScheduleRecord,
  ScheduleRules,
  type StoredDefinition,
  startedIdOf,
} from './record.ts';
import { type Change, ScheduleStore } from './store.ts';
import type { ScheduleTarget } from './timers.ts';

export const DEFINITION: Names<ScheduleDefinition> = {
  cron: true,
  timeZone: true,
  everyMs: true,
  missed: true,
  overlap: true,
  input: true,
  ...JOB_OPTIONS.schedule,
  tags: true,
};
const WITHIN = boundary<SchedulesWithin>('within().schedules', {
  put: throws(ANY, DEFINITION),
  pause: throws(ANY),
  resume: throws(ANY),
  delete: throws(ANY),
});
/** The record is rewritten at each of its times. */
const INPUT_MAX_BYTES = 2 ** 16;
/** Leaves room for the prefix of its record, and for the time in the ids of its runs. */
const ID_MAX_BYTES = 256;
/** A hundred years. */
const EVERY_MAX_MS = 3_155_760_000_000;
const NEXT_TIMES = 5;
/** The request for the server's time may have to wait for the connection that the transaction is using. */
const CLOCK_WAIT_MS = 250;

export interface ScheduleOwner extends ScheduleTarget {
  readonly timeoutMs: number;
  /** The schedule stores none of its defaults, so that each job or run gets generated ones of its own. */
  readonly schema?: QueueSchema | undefined;
  /** Stands in for a missing input. */
  readonly defaultInput?: null;
  /** Default `queue`. */
  readonly kind?: 'queue' | 'workflow';
  /** Validates the tags of a definition, and returns those to store. Only a workflow has it. */
  readonly checkTags?: (tags: ScheduleDefinition['tags']) => ScheduleDefinition['tags'];
}

/**
 * The stored schedules of a queue or a workflow. Any process can change them, and the workers of that queue or workflow
 * start one job or run for each time. `I` is the type of the input.
 */
export class Schedules<I = unknown, Tx = never> {
  readonly #context: Context<unknown>;
  readonly #owner: ScheduleOwner;
  readonly #store: ScheduleStore<unknown>;
  readonly #rules: ScheduleRules;
  readonly #outputs: SchemaOutputs | undefined;

  /** @internal */
  constructor(context: Context<unknown>, owner: ScheduleOwner) {
    this.#context = context;
    this.#owner = owner;
    this.#store = new ScheduleStore(context, owner.queue, owner.timeoutMs);
    this.#rules = context.state(ScheduleRules);
    this.#outputs = owner.schema && new SchemaOutputs(context.values, owner.schema, this.#kind);
  }

  /**
   * Creates a schedule, or replaces its definition. It keeps its pause and its last outcome, so you can call this at
   * every start. New times count from now, and `missed` still applies to those that were due.
   *
   * @example
   * await reports.schedules.put('acme-daily', { cron: '0 7 * * *', timeZone: 'Europe/Berlin', input: { tenant: 'acme' } });
   */
  async put(id: string, definition: ScheduleDefinition<I>, options: ScheduleCallOptions<Tx> = {}): Promise<void> {
    const tx = txOf(id, options);
    let stored = this.#stored(definition);
    const outputs = this.#outputs;
    if (outputs !== undefined) {
      if (this.#kind === 'queue') await outputs.settle(stored.input ?? 'null', 'input');
      stored = this.#withInput(stored, await outputs.strip(this.#inputOf(stored), 'input'));
    }
    await this.#readClock(tx);
    let isTimerKept = false;
    const change: Change = (before) => {
      const record = this.#rules.defined(before, stored, this.#now);
      isTimerKept = record.timer === before?.timer;
      return record;
    };
    const { record } = await this.#store.change(id, change, tx);
    if (isTimerKept && tx === undefined) await this.#store.restoreTimer(id, record);
  }

  /** Returns a schedule with its next times and its last outcome, or undefined if it does not exist. */
  async get(id: string, options: ScheduleCallOptions<Tx> = {}): Promise<ScheduleInfo<I> | undefined> {
    const { record } = await this.#store.read(id, txOf(id, options));
    const info = record && this.#infoOf(id, record);
    return info && options.tx === undefined ? (await withLastFailures(this.#context, this.#owner, [info]))[0] : info;
  }

  /** Lists schedules in the order of their ids. Pass `next` as the `cursor` of the following page. */
  async list(
    options: ScheduleListOptions = {},
  ): Promise<{ readonly schedules: readonly ScheduleInfo<I>[]; readonly next: string | undefined }> {
    const { prefix = '', cursor } = options;
    const limit = checkInteger('limit', options.limit ?? 100, 1, 1000);
    if (prefix !== '') checkId(prefix, 'prefix');
    if (cursor !== undefined && !checkId(cursor, 'cursor').startsWith(prefix))
      throw invalid(`cursor must be the next of a page with the same prefix, not ${shown(cursor)}`);
    const ids = await this.#store.ids(prefix, cursor, limit + 1);
    const found = await this.#store.readEach(ids.slice(0, limit));
    const infos = found.map(([id, record]) => this.#infoOf(id, record));
    const schedules = await withLastFailures(this.#context, this.#owner, infos);
    return { schedules, next: ids.length > limit ? ids[limit - 1] : undefined };
  }

  /** Stops a schedule until `resume()`. What it has started continues. Returns false if it does not exist. */
  async pause(id: string, options: ScheduleCallOptions<Tx> = {}): Promise<boolean> {
    return (await this.#store.change(id, this.#pausing(true), txOf(id, options))).existed;
  }

  /** Undoes `pause()`. `missed` decides about the times that have passed. Returns false if it does not exist. */
  async resume(id: string, options: ScheduleCallOptions<Tx> = {}): Promise<boolean> {
    const tx = txOf(id, options);
    await this.#readClock(tx);
    return (await this.#store.change(id, this.#pausing(false), tx)).existed;
  }

  /**
   * Starts a run or job now, with the schedule's input and options, even if it is paused. Its times do not change.
   * Returns the id of the run or job, or undefined if the schedule does not exist.
   *
   * Unless the schedule has `overlap: 'allow'`, it rejects with the reason `run-unfinished` while the previous run or
   * job is unfinished.
   */
  async runNow(id: string): Promise<string | undefined> {
    const { env, limiters, values } = this.#context;
    const { queue, subject, unfinished, timeoutMs } = this.#owner;
    const found = await this.#store.read(checkId(id));
    if (found.record === undefined) return undefined;
    const { definition, last } = found.record;
    const previous = definition.overlap === 'skip' ? lastStarted(found.record) : undefined;
    if (previous !== undefined) {
      const previousId = startedIdOf(id, previous.scheduledAt);
      const read = () => queueStoreOf(this.#context).get(queue, [storedIdOf(queue, previousId)], 0);
      const options = { what: `request for ${subject}`, limiter: limiters.calls('queue'), timeoutMs };
      const [job] = await sendRequest(env, options, read);
      const message = `schedule ${id} of ${subject} cannot run now, because ${previousId} has not finished: wait for it, cancel it, or set overlap: 'allow'`;
      if (job !== undefined && unfinished.includes(job.state))
        throw new EngineError('refused', message, { reason: 'run-unfinished', outcome: 'not-applied' });
    }
    await this.#readClock(undefined);
    // The time is part of the id, which must be a new one.
    const scheduledAt = Math.max(this.#now, (last?.scheduledAt ?? 0) + 1);
    const options = {
      ...jobOptionsFor('schedule', definition),
      tags: definition.tags,
      [CALLER]: { context: definition.context },
    };
    await this.#owner.start(startedIdOf(id, scheduledAt), definition.input && values.reseal(definition.input), options);
    const outcome = { scheduledAt, at: this.#now, outcome: 'started' } as const;
    await this.#store
      .change(id, (record) => record && this.#rules.handled(record, outcome), undefined, found)
      .catch((error: unknown) => {
        throw error instanceof EngineError ? asUnknown(error) : error;
      });
    return startedIdOf(id, scheduledAt);
  }

  /** Deletes a schedule. What it has started continues. Returns false if it does not exist. */
  async delete(id: string, options: ScheduleCallOptions<Tx> = {}): Promise<boolean> {
    return (await this.#store.change(id, () => undefined, txOf(id, options))).existed;
  }

  /** @internal */
  async deleteAll(signal: AbortSignal | undefined): Promise<void> {
    for (;;) {
      signal?.throwIfAborted();
      const ids = await this.#store.ids('', undefined, 100);
      if (ids.length === 0) return;
      await this.#store.deleteEach(ids);
    }
  }

  /** @internal */
  within(tx: Tx): SchedulesWithin<I> {
    const apply = (id: string, change: Change): boolean => this.#store.changeWithin(checkId(id), change, tx);
    const methods: SchedulesWithin<I> = {
      put: (id, definition) => {
        let stored = this.#stored(definition);
        const outputs = this.#outputs;
        if (outputs !== undefined) {
          if (this.#kind === 'queue') outputs.settleSynchronously(stored.input ?? 'null', 'input');
          stored = this.#withInput(stored, outputs.stripSynchronously(this.#inputOf(stored), 'input'));
        }
        apply(id, (record) => this.#rules.defined(record, stored, this.#now));
      },
      pause: (id) => apply(id, this.#pausing(true)),
      resume: (id) => apply(id, this.#pausing(false)),
      delete: (id) => apply(id, () => undefined),
    };
    return checked(methods, WITHIN);
  }

  #pausing(isPaused: boolean): Change {
    return (record) => record && this.#rules.withPause(record, isPaused, this.#now);
  }

  get #kind(): 'queue' | 'workflow' {
    return this.#owner.kind ?? 'queue';
  }

  get #now(): number {
    return Math.floor(this.#context.serverClock.now());
  }

  async #readClock(tx: Tx | undefined): Promise<void> {
    const { env, serverClock } = this.#context;
    if (tx === undefined) await serverClock.refresh();
    else await withTimeout(env, CLOCK_WAIT_MS, 'reading the server time', () => serverClock.refresh()).catch(() => {});
  }

  #stored(definition: ScheduleDefinition<I>): StoredDefinition {
    const { cron, timeZone, everyMs, overlap = 'skip' } = definition ?? {};
    if (this.#kind === 'queue') refuseReserved('queue', this.#owner.queue);
    const jobOptions = jobOptionsFor('schedule', definition ?? {});
    if ((cron === undefined) === (everyMs === undefined)) throw invalid('a schedule needs either cron or everyMs');
    if (cron !== undefined) checkName(cron, 'cron');
    if (timeZone !== undefined) checkNewZone(checkName(timeZone, 'timeZone'));
    if (everyMs !== undefined && checkFrom('everyMs', everyMs, 1) > EVERY_MAX_MS)
      throw invalid(`everyMs must be at most ${EVERY_MAX_MS}, not ${everyMs}`);
    if (overlap !== 'skip' && overlap !== 'allow')
      throw invalid(`overlap must be 'skip' or 'allow', not ${shown(overlap)}`);
    const { env, values, hooks } = this.#context;
    // Both throw now what a worker would meet later.
    this.#rules.calendarOf({ cron, timeZone, everyMs });
    newJob(env, '', jobOptions);
    const missed = checkMissed(definition.missed);
    if (definition.tags !== undefined && this.#owner.checkTags === undefined)
      throw invalid('jobs have no tags, so only the schedule of a workflow can set them');
    const tags = this.#owner.checkTags?.(definition.tags);
    const input =
      definition.input === undefined ? undefined : values.encode('input', definition.input, INPUT_MAX_BYTES);
    return { cron, timeZone, everyMs, missed, overlap, ...jobOptions, tags, input, context: hooks.capture() };
  }

  #inputOf({ input }: StoredDefinition): unknown {
    return input === undefined ? this.#owner.defaultInput : this.#context.values.decode(input);
  }

  #withInput(stored: StoredDefinition, input: unknown): StoredDefinition {
    return { ...stored, input: stored.input && this.#context.values.encode('input', input, INPUT_MAX_BYTES) };
  }

  #infoOf(id: string, record: ScheduleRecord): ScheduleInfo<I> {
    const { values } = this.#context;
    const { last, isPaused = false } = record;
    const { context: _, ...definition } = record.definition;
    const started = last?.outcome === 'missed' ? undefined : lastStarted(record);
    return {
      id,
      ...definition,
      input: values.inspect(definition.input) as I,
      isPaused,
      nextAt: isPaused ? [] : this.#nextTimes(record).map((time) => new Date(time)),
      last: last && {
        scheduledAt: new Date(last.scheduledAt),
        at: new Date(last.at),
        outcome: last.outcome,
        id: started && startedIdOf(id, started.scheduledAt),
        missedSince: last.missedSince === undefined ? undefined : new Date(last.missedSince),
      },
      error: values.inspectText(record.error) ?? holdUpOf(id, record),
    };
  }

  #nextTimes(record: ScheduleRecord): number[] {
    const times = record.nextAt === undefined ? [] : [record.nextAt];
    try {
      let next = this.#rules.following(record);
      while (next !== undefined && times.push(next) < NEXT_TIMES) next = this.#rules.next(record, next);
    } catch {
      // This process does not know the time zone. The schedule must still be listed.
    }
    return times;
  }
}

/** The changes of {@link Schedules} inside a synchronous transaction. Get it from `shared.within(tx).schedules()`. */
export interface SchedulesWithin<I = unknown> {
  /** Like {@link Schedules.put}. A schema must validate synchronously. */
  put(id: string, definition: ScheduleDefinition<I>): void;
  /** Like {@link Schedules.pause}. */
  pause(id: string): boolean;
  /** Like {@link Schedules.resume}. */
  resume(id: string): boolean;
  /** Like {@link Schedules.delete}. */
  delete(id: string): boolean;
}

function checkId(id: string, what: string = 'the id of a schedule'): string {
  if (checkName(id, what) !== '' && new TextEncoder().encode(id).length <= ID_MAX_BYTES) return id;
  throw invalid(`${what} must have 1 to ${ID_MAX_BYTES} bytes of UTF-8, not ${shown(id)}`);
}

function txOf<Tx>(id: string, options: ScheduleCallOptions<Tx>): Tx | undefined {
  checkId(id);
  return options.tx;
}

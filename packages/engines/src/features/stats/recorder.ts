/** Collects the figures of one coordinator in memory, and writes them as one report at the end of each minute. */
import { Instant, reasonOf } from '@quorate/patterns/base';
import type { RecordStore } from '../../ports/record-store.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isCausedByClose, isTransient } from '../../runtime/errors/classify.ts';
import { intercept, withTimeouts } from '../../runtime/intercept.ts';
import { withoutAsyncContext } from '../../runtime/process/async-context.ts';
import { CodecUse } from '../../runtime/values/codec-use.ts';
import { Merging } from './merging.ts';
import { type Part, Series } from './series.ts';
import { encode, MINUTE_MS, minuteOf, REPORT_PREFIX, type Report, reportIdOf, type Subject } from './storage.ts';
import { type Addition, Uncommitted } from './uncommitted.ts';

/** Processes spread their writes over this time. */
const SPREAD_MS = 1000;
/** How long a stopping worker waits for the last write. */
const LAST_WRITE_MS = 1000;
/** How long `close()` keeps counting added jobs and events. The rest of `LAST_WRITE_MS` is for writing the report. */
const LAST_COUNT_MS = LAST_WRITE_MS / 2;
/** `close()` measures no backlog if there are more queues, workflows and streams than this to measure. */
const LAST_PROBES_MAX = 10;
/** More figures than this, as from thousands of queues, take several reports. */
const REPORT_MAX_LENGTH = 250_000;
/** During an outage, older reports are dropped. */
const UNSENT_MAX = 60;
/** An idle process stops trying after this many failures in a row, since its database client may have been closed. */
const FAILURES_MAX = 10;
const WRITES_PER_MERGE = 10;
const CLOCK_REFRESH_MS = 3_600_000;
/** A smaller error of the clock is not corrected afterwards. */
const CLOCK_ERROR_MS = 5000;
/** After this many additions in transactions, they are confirmed without waiting for the end of the minute. */
const UNCONFIRMED_MAX = 5000;

export type Backlogs = readonly (readonly [subject: Subject, part: Part, backlog: number])[];

/** Measures the backlogs of some queues, workflows or streams, with shared requests. */
export type BacklogProbe = (context: Context<unknown>, subjects: readonly Subject[]) => Promise<Backlogs>;

/** Returns the additions that only the store knows, and that no process has counted. */
export type AddedCounter = (activeAt: Instant) => Promise<number>;

/** Splits the figures into reports that every backend accepts. */
export function reportsOf({ values }: Context<unknown>, all: ReadonlyMap<Subject, Series>): Report[] {
  const reports: Report['series'][number][][] = [];
  let length = Number.POSITIVE_INFINITY;
  for (const [subject, series] of all) {
    const entry = [subject, series.stored(values)] as const;
    const own = JSON.stringify(entry).length;
    if (length + own > REPORT_MAX_LENGTH) {
      reports.push([]);
      length = 0;
    }
    length += own;
    reports.at(-1)!.push(entry);
  }
  return reports.map((series) => ({ series }));
}

export const newReportId = ({ env, serverClock }: Context<unknown>): string =>
  reportIdOf(serverClock.now(), env.random.stream('statistics').fill(new Uint8Array(5)).toHex());

export class Recorder {
  /** Changes whenever the open figures become reports, after which their tallies must not be used. */
  epoch = 0;
  /** By their ids. A report keeps its id when it is repeated, so that it counts once. */
  readonly unsent: Map<string, Report> = new Map();
  readonly uncommitted: Uncommitted;
  readonly #context: Context<unknown>;
  readonly #records: RecordStore;
  #open = new Map<Subject, Series>();
  /** For the subjects on which this process has worked, or to which it has added work, since its last report. */
  #probes = new Map<Subject, BacklogProbe>();
  #counters = new Map<Subject, { readonly count: AddedCounter; readonly at: Instant }>();
  /**
   * The monotonic time after which no count may begin. `close()` sets it, to leave time for the report. Counting marks
   * a stream's events as counted, so they would be lost from the statistics if the report were not written.
   */
  #countsUntil: number = Number.POSITIVE_INFINITY;
  #timer: Disposable | undefined;
  #sending: Promise<void> = Promise.resolve();
  #merging: Promise<void> | undefined;
  /** For each worker, a function to call when a minute begins. */
  readonly #workers = new Set<() => void>();
  #hasWorked = false;
  #unconfirmed = 0;
  #offsetMs: number | undefined;
  #failures = 0;
  #writesUntilMerge: number | undefined;
  #clockReadAt: number = Number.NEGATIVE_INFINITY;

  constructor(context: Context<unknown>) {
    const { env, backend, shutdown } = context;
    this.#context = context;
    this.uncommitted = new Uncommitted(context, () => this.#mayCount);
    this.#records = intercept(withTimeouts(env, backend.records), async (_method, _subject, send) => {
      shutdown.closed.throwIfAborted();
      return send();
    });
    const flushAtClose = (): Promise<void> | undefined => {
      this.#countsUntil = Math.min(this.#countsUntil, env.clock.monotonic() + LAST_COUNT_MS);
      return this.#flush();
    };
    shutdown.join({
      // As a cleanup, the write shares its time with the others, so that an outage does not delay `close()` twice.
      flush: () => void (this.#workers.size === 0 && shutdown.track(Promise.resolve(flushAtClose()))),
      release: () => (this.#open.size > 0 || this.#unconfirmed > 0 ? flushAtClose() : undefined),
    });
  }

  get #mayCount(): boolean {
    return this.#context.env.clock.monotonic() < this.#countsUntil;
  }

  /** The time of the open figures. It does not jump when the server's clock is read: they are all corrected later. */
  now(): number {
    const at = this.#context.env.clock.monotonic();
    this.#offsetMs ??= this.#context.serverClock.now() - at;
    return at + this.#offsetMs;
  }

  /** Notes jobs or runs that count if their transaction commits. */
  addUncommitted(subject: Subject, ids: readonly string[], probe: BacklogProbe | undefined): void {
    if (probe !== undefined) this.#probes.set(subject, probe);
    this.uncommitted.add(subject, ids);
    this.#schedule();
    // The caller's transaction may be synchronous, and is still open.
    if (++this.#unconfirmed === UNCONFIRMED_MAX)
      withoutAsyncContext(() => void Promise.resolve().then(() => this.confirm()));
  }

  /** Has `count` called before the next report. */
  expectAdded(subject: Subject, count: AddedCounter): void {
    this.#counters.getOrInsert(subject, { count, at: this.#context.env.clock.monotonic() });
  }

  /** Counts the additions that have been committed. Never rejects. */
  async confirm(isWanted: (subject: Subject) => boolean = () => true): Promise<void> {
    this.#unconfirmed = 0;
    const add = (subject: Subject, { count, at }: Addition): void => {
      const atMs = this.now() - (this.#context.env.clock.monotonic() - at);
      if (count > 0) this.seriesOf(subject, undefined).tally(null, minuteOf(atMs)).added += count;
    };
    await this.uncommitted.confirm(add);
    const counters = [...this.#counters].filter(([subject]) => isWanted(subject));
    // After a failure, a later report has those additions.
    await readEach(counters, async ([subject, { count, at }]) => {
      if (this.#mayCount) add(subject, { count: await count(at).catch(() => 0), at });
    });
  }

  /** Returns the figures to add to, which will be written within a minute. */
  seriesOf(subject: Subject, probe: BacklogProbe | undefined): Series {
    if (probe !== undefined) this.#probes.set(subject, probe);
    if (this.#timer === undefined) this.#schedule();
    return this.#open.get(subject) ?? this.#open.getOrInsert(subject, new Series());
  }

  /** The open figures as they would be written now. */
  openReports(isWanted: (subject: Subject) => boolean): Report[] {
    return reportsOf(this.#context, this.#completed(isWanted));
  }

  /**
   * Notes a worker or consumer until the returned function is called. When the last one stops, the figures are written,
   * because a script or a SIGTERM may end the process without `close()`. The function never rejects.
   */
  addWorker(onMinute: () => void): () => Promise<void> | undefined {
    this.#hasWorked = true;
    this.#workers.add(onMinute);
    return () => (this.#workers.delete(onMinute) && this.#workers.size === 0 ? this.#flush() : undefined);
  }

  #schedule(): void {
    const { env, shutdown } = this.#context;
    if (this.#timer !== undefined || shutdown.closed.aborted) return;
    const delayMs = MINUTE_MS - (this.now() % MINUTE_MS) + env.random.stream('statistics').below(SPREAD_MS);
    const when = Instant.add(env.clock.monotonic(), Math.ceil(delayMs));
    const onDue = (): void => void this.#report();
    this.#timer = withoutAsyncContext(() => env.timers.inBackground?.(when, onDue) ?? env.timers.at(when, onDue));
  }

  /** Never rejects. */
  async #report(): Promise<void> {
    const [timer, minute] = [this.#timer, minuteOf(this.now() - MINUTE_MS / 2)];
    await this.#prepare();
    await this.#measure(minute);
    // A stopping worker has written the figures during the measurement.
    if (this.#timer !== timer) return;
    await this.#write();
    if (this.unsent.size > 0 && this.#failures < FAILURES_MAX) this.#schedule();
    for (const onMinute of this.#workers) onMinute();
  }

  /** Measures the backlogs, unless the open figures are written meanwhile. Never rejects. */
  async #measure(minute: number): Promise<void> {
    const { epoch } = this;
    const probes = Map.groupBy(this.#probes.keys(), (subject) => this.#probes.get(subject)!);
    for (const [probe, subjects] of probes) {
      const backlogs = await probe(this.#context, subjects).catch(() => []);
      if (this.epoch !== epoch) return;
      for (const [subject, part, backlog] of backlogs)
        this.#open.get(subject)?.boundedTally(part, minute).measured(backlog);
    }
  }

  /** A producer may be a script that never sees the end of a minute. Never rejects. */
  async #measureAtClose(): Promise<void> {
    const { env } = this.#context;
    const leftMs = Math.floor(this.#countsUntil - env.clock.monotonic());
    const isCheap = this.#probes.size > 0 && this.#probes.size <= LAST_PROBES_MAX;
    if (this.#hasWorked || !isCheap || leftMs <= 0) return;
    await withTimeout(env, leftMs, 'measuring backlogs', () => this.#measure(minuteOf(this.now()))).catch(() => {});
  }

  /** Reads the server's clock if that is due, because it dates the report. Never rejects. */
  async #prepare(): Promise<void> {
    const { env, serverClock, shutdown } = this.#context;
    if (env.clock.monotonic() - this.#clockReadAt >= CLOCK_REFRESH_MS && !shutdown.closed.aborted) {
      await serverClock.refresh();
      this.#clockReadAt = env.clock.monotonic();
    }
    await this.confirm();
  }

  /** Returns undefined if there is nothing to wait for. Never rejects. */
  #flush(): Promise<void> | undefined {
    const hasFigures = this.#open.size + this.unsent.size > 0 || !this.uncommitted.isEmpty;
    if (!hasFigures && this.#merging === undefined) return undefined;
    const write = async (): Promise<void> => {
      await this.#prepare();
      await this.#measureAtClose();
      await this.#write();
      await this.#merging;
    };
    const { env } = this.#context;
    return withTimeout(env, LAST_WRITE_MS, 'writing statistics', () => withoutAsyncContext(write)).catch(() => {});
  }

  #write(): Promise<void> {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    for (const report of this.openReports(() => true)) this.unsent.set(newReportId(this.#context), report);
    for (const id of [...this.unsent.keys()].slice(0, -UNSENT_MAX)) this.unsent.delete(id);
    [this.#open, this.#probes, this.#counters] = [new Map(), new Map(), new Map()];
    this.#offsetMs = undefined;
    this.epoch++;
    if (!this.uncommitted.isEmpty) this.#schedule();
    this.#sending = this.#sending.then(() => this.#send()).catch((error: unknown) => this.#failed(error));
    return this.#sending;
  }

  async #send(): Promise<void> {
    for (const [id, report] of this.unsent) {
      await this.#records.put(REPORT_PREFIX + id, encode(report), 0n);
      this.unsent.delete(id);
      this.#failures = 0;
      this.#countWrite();
    }
  }

  #countWrite(): void {
    const context = this.#context;
    // The random start lets processes that write only once do their share.
    this.#writesUntilMerge ??= 1 + context.env.random.stream('statistics').below(WRITES_PER_MERGE);
    if (--this.#writesUntilMerge > 0) return;
    this.#writesUntilMerge = WRITES_PER_MERGE;
    // Without the application's codec, the groups of errors cannot be told apart.
    if (context.state(CodecUse).refusesPlainText) return;
    this.#merging ??= new Merging(context, this.#records)
      .run()
      .catch((error: unknown) => this.#warn(error))
      .finally(() => {
        this.#merging = undefined;
      });
  }

  #failed(error: unknown): void {
    this.#failures++;
    this.#clockReadAt = Number.NEGATIVE_INFINITY;
    this.#warn(error);
  }

  /** The health monitor reports outages. */
  #warn(error: unknown): void {
    const { warnings, shutdown } = this.#context;
    if (isTransient(error) || isCausedByClose(error) || shutdown.phase !== 'open') return;
    const message = `statistics cannot be written: fix the cause, or pass stats: false (${reasonOf(error)})`;
    warnings.once('QUORATE_STATS', message, { key: 'statistics', error });
  }

  /** The figures of a stream include those of its groups, which are added here to keep the cost per event low. */
  #completed(isWanted: (subject: Subject) => boolean): Map<Subject, Series> {
    const all = new Map([...this.#open].filter(([subject]) => isWanted(subject)));
    if (all.size === 0) return all;
    const [ownMs, serverMs] = [this.now(), this.#context.serverClock.now()];
    if (Math.abs(serverMs - ownMs) > CLOCK_ERROR_MS)
      for (const [subject, series] of all)
        all.set(subject, series.shifted(Math.round(serverMs - ownMs), minuteOf(serverMs) - minuteOf(ownMs)));
    for (const [subject, series] of all) {
      if (!subject.startsWith('stream/')) continue;
      const copy = series.limited(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
      for (const [part, tallies] of series.parts)
        if (part !== null) for (const [minute, tally] of tallies) copy.tally(null, minute).add(tally);
      all.set(subject, copy);
    }
    return all;
  }
}

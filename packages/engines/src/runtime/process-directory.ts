/**
 * Tells operators which processes are alive, and what each runs. A coordinator with background work keeps one record
 * that lists it, and rewrites it regularly. Nothing depends on it, so failures are ignored.
 */
import { after } from '@quorate/env/async';
import { offAbort, onAbort } from '@quorate/patterns/base';
import { recordsUnder } from './async/read-records.ts';
import type { Context } from './context.ts';
import { truncate } from './errors/engine-error.ts';
import { withTimeouts } from './intercept.ts';
import { withoutAsyncContext } from './process/async-context.ts';
import { isProcessEnv } from './process/real-env.ts';
import { randomId } from './random-id.ts';
import { CodecUse } from './values/codec-use.ts';
import type { QueueWorkerInfo, WorkerReport } from './worker-info.ts';

const PREFIX = 'queue-workers/';
/** Work that runs for a shorter time is never listed, and so costs no request. */
const CHANGE_DELAY_MS = 1000;
/** Tasks may change all the time, so their changes are written only this long after the last report. */
const TASK_GAP_MS = 5000;
const REPORT_MS = 30_000;
const SILENCE_MAX_MS = 3 * REPORT_MS;
/** The record of a process that has crashed is deleted after this many missed reports. */
const REPORTS_KEPT = 100;
const TIMEOUT_MS = 1000;
const TASKS_MAX = 200;
const ERROR_LENGTH_MAX = 200;

/** Something other than a worker that a process runs or holds. */
export interface ProcessTask {
  readonly kind: 'cron' | 'schedules' | 'consumer' | 'relay' | 'actors' | 'lock';
  /** The cron job, queue, stream, outbox, group of actors or lock. */
  readonly name: string;
  /** The consumer group, the actor type, or the fencing token. */
  readonly part?: string | undefined;
  readonly version?: number | undefined;
  /** What keeps failing, if only this process can tell. */
  readonly failure?: TaskFailure | undefined;
}

interface TaskFailure {
  readonly count: number;
  readonly error: string;
  /** The id of one of the things that fail. */
  readonly example?: string;
  /** The actor that has sent the example's failing message. It stores the message until that is deferred. */
  readonly sender?: { readonly type: string; readonly id: string } | undefined;
  /** Further examples. */
  readonly others?: readonly Omit<TaskFailure, 'count' | 'others'>[] | undefined;
}

/** A coordinator that has reported recently. */
export interface ProcessInfo extends Pick<QueueWorkerInfo, 'host' | 'pid' | 'seenAt'> {
  readonly id: string;
  /** When the oldest of its workers and tasks was started. */
  readonly startedAt: Date;
  readonly workers: readonly QueueWorkerInfo[];
  readonly tasks: readonly ProcessTask[];
  /** Whether it has further tasks that are not listed. */
  readonly hasMoreTasks: boolean;
}

/** The stored format. Times are on the backend's clock, if it has one. */
interface Report extends Pick<QueueWorkerInfo, 'host' | 'pid'> {
  readonly seenAtMs: number;
  readonly workers: readonly (WorkerReport & { readonly ageMs: number })[];
  readonly tasks?: readonly (ProcessTask & { readonly ageMs: number })[];
}

/** A simulation has no processes to tell apart, and without an expiry every crash would leave a record behind. */
export const listsTasks = ({ env, backend }: Context<unknown>): boolean =>
  isProcessEnv(env) && (backend.isInProcess === true || backend.records.expire !== undefined);

/** Identifies this process, where the runtime has a host name and a process id. */
export function identityOf({ env }: Pick<Context<unknown>, 'env'>): Pick<QueueWorkerInfo, 'host' | 'pid'> {
  const process = isProcessEnv(env) ? globalThis.process : undefined;
  return { host: process?.getBuiltinModule?.('node:os')?.hostname(), pid: process?.pid };
}

export class ProcessDirectory {
  readonly #context: Context<unknown>;
  /** When each worker was started, on the monotonic clock. */
  readonly #workers = new Map<() => WorkerReport, number>();
  readonly #tasks = new Map<() => ProcessTask, number>();
  #key: string | undefined;
  #revision = 0n;
  #reports = 0;
  #reportedAt = Number.NEGATIVE_INFINITY;
  #next: { readonly at: number; readonly timer: Disposable } | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** Lists a worker until the returned function is called. */
  addWorker(report: () => WorkerReport): () => Promise<void> {
    this.#workers.set(report, this.#now);
    this.#schedule(CHANGE_DELAY_MS);
    return async () => {
      this.#workers.delete(report);
      if (this.#isEmpty) await this.#withdraw();
      else this.#schedule(CHANGE_DELAY_MS);
    };
  }

  /** Lists a task until `ended` aborts. */
  addTask(ended: AbortSignal, report: () => ProcessTask): void {
    const { shutdown } = this.#context;
    if (!listsTasks(this.#context) || ended.aborted || shutdown.closing.aborted) return;
    const listener = {
      handleEvent: (): void => {
        offAbort(ended, listener);
        offAbort(shutdown.closing, listener);
        this.#tasks.delete(report);
        if (this.#isEmpty) void shutdown.track(this.#withdraw());
        else this.taskChanged();
      },
    };
    onAbort(ended, listener);
    onAbort(shutdown.closing, listener);
    this.#tasks.set(report, this.#now);
    this.taskChanged();
  }

  /** Reports soon, because a task has begun or stopped to fail. */
  taskChanged(): void {
    if (!this.#isEmpty) this.#schedule(Math.max(CHANGE_DELAY_MS, this.#reportedAt + TASK_GAP_MS - this.#now));
  }

  get #now(): number {
    return this.#context.env.clock.monotonic();
  }

  get #isEmpty(): boolean {
    return this.#workers.size + this.#tasks.size === 0;
  }

  /** Reports after `delayMs` at the latest. */
  #schedule(delayMs: number): void {
    const { env, backend } = this.#context;
    const at = this.#now + delayMs;
    if (this.#next !== undefined && this.#next.at <= at) return;
    this.#next?.timer[Symbol.dispose]();
    const report = (): void => {
      this.#next = undefined;
      this.#reportedAt = this.#now;
      if (backend.isInProcess !== true) this.#schedule(REPORT_MS);
      void this.#write();
    };
    this.#next = { at, timer: withoutAsyncContext(() => after(env, delayMs, report)) };
  }

  async #withdraw(): Promise<void> {
    this.#next?.timer[Symbol.dispose]();
    this.#next = undefined;
    if (this.#reportedAt === Number.NEGATIVE_INFINITY) return;
    this.#reportedAt = Number.NEGATIVE_INFINITY;
    await withoutAsyncContext(() => this.#write());
  }

  #write(): Promise<void> {
    this.#writing = this.#writing.then(() => this.#send()).catch(() => {});
    return this.#writing;
  }

  async #send(): Promise<void> {
    const { env, backend, serverClock } = this.#context;
    const records = withTimeouts(env, backend.records, TIMEOUT_MS);
    // A worker may wait long before it encodes a value.
    this.#context.state(CodecUse).prepareSoon();
    this.#key ??= PREFIX + randomId(env);
    if (!this.#isEmpty) await serverClock.refresh();
    const value = this.#isEmpty ? undefined : new TextEncoder().encode(JSON.stringify(this.#report()));
    const isNew = this.#revision === 0n;
    let result = await records.put(this.#key, value, this.#revision, undefined, 'kept');
    // The response to an earlier write was lost, or the record has expired.
    const hadChanged = !result.stored;
    if (hadChanged) result = await records.put(this.#key, value, result.revision, undefined, 'kept');
    this.#revision = value === undefined ? 0n : result.revision;
    const needsExpiry = isNew || hadChanged || ++this.#reports % (REPORTS_KEPT / 2) === 0;
    if (value !== undefined && needsExpiry && backend.isInProcess !== true)
      await records.expire?.(this.#key, REPORTS_KEPT * REPORT_MS);
  }

  #report(): Report {
    const { serverClock, values } = this.#context;
    const current = <T>(reports: Map<() => T, number>): (T & { readonly ageMs: number })[] =>
      [...reports].map(([report, startedAt]) => ({ ...report(), ageMs: Math.floor(this.#now - startedAt) }));
    const rank = ({ kind, failure }: ProcessTask): number => (failure !== undefined ? 0 : kind === 'lock' ? 2 : 1);
    const tasks = current(this.#tasks).sort((a, b) => rank(a) - rank(b));
    return {
      ...identityOf(this.#context),
      seenAtMs: Math.floor(serverClock.now()),
      workers: current(this.#workers),
      tasks: tasks
        .slice(0, TASKS_MAX)
        .map((task) => withError(task, (error) => values.encodeText(truncate(error, ERROR_LENGTH_MAX)))),
    };
  }
}

function withError<T extends ProcessTask>(task: T, convert: (error: string) => string): T {
  const { failure } = task;
  if (failure === undefined) return task;
  const others = failure.others?.map((each) => ({ ...each, error: convert(each.error) }));
  return { ...task, failure: { ...failure, error: convert(failure.error), ...(others && { others }) } };
}

/** Lists the processes that have reported in the last 90 seconds, oldest first. */
export async function listProcesses(context: Context<unknown>, timeoutMs?: number): Promise<ProcessInfo[]> {
  const { env, backend, serverClock, values } = context;
  const records = withTimeouts(env, backend.records, timeoutMs);
  const [stored] = await Promise.all([recordsUnder(records, PREFIX), serverClock.refresh()]);
  const found = [...stored].flatMap(([key, record]): ProcessInfo | [] => {
    if (record.value.length === 0) return [];
    const { host, pid, seenAtMs, workers, tasks = [] }: Report = JSON.parse(new TextDecoder().decode(record.value));
    if (backend.isInProcess !== true && serverClock.now() - seenAtMs > SILENCE_MAX_MS) return [];
    const process = { host, pid, seenAt: new Date(seenAtMs) };
    return {
      ...process,
      id: key.slice(PREFIX.length),
      startedAt: new Date(seenAtMs - Math.max(0, ...[...workers, ...tasks].map(({ ageMs }) => ageMs))),
      workers: workers.map(({ ageMs, ...worker }) => ({
        ...worker,
        ...process,
        startedAt: new Date(seenAtMs - ageMs),
      })),
      tasks: tasks.map((task) => withError(task, (error) => values.inspectText(error))),
      hasMoreTasks: tasks.length === TASKS_MAX,
    };
  });
  return found.sort((a, b) => a.startedAt.getTime() - b.startedAt.getTime());
}

/**
 * Tells operators which workers are running. A coordinator with workers keeps one record that lists them, and rewrites
 * it regularly. Nothing depends on it, so failures are ignored.
 */
import { after } from '@quorate/env/async';
import type { Quota } from '../../ports/backend.ts';
import type { Context } from '../../runtime/context.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { withoutAsyncContext } from '../../runtime/process/async-context.ts';
import { isProcessEnv } from '../../runtime/process/real-env.ts';
import { randomId } from '../../runtime/random-id.ts';

const PREFIX = 'queue-workers/';
/** A worker that runs for a shorter time is never listed, and so costs no request. */
const CHANGE_DELAY_MS = 1000;
const REPORT_MS = 30_000;
const SILENCE_MAX_MS = 3 * REPORT_MS;
/** The record of a process that has crashed is deleted after this many missed reports. */
const REPORTS_KEPT = 100;
const TIMEOUT_MS = 1000;

/** A worker as listed by {@link Queue.workers}. It reports every 30 seconds. */
export interface QueueWorkerInfo {
  /** The name of its queue. */
  readonly queue: string;
  /** The host name of its process, where the runtime has one. */
  readonly host: string | undefined;
  /** The id of its process, where the runtime has one. */
  readonly pid: number | undefined;
  /** When it was started. */
  readonly startedAt: Date;
  /** When it last reported. */
  readonly seenAt: Date;
  /** How many jobs it was running then. */
  readonly running: number;
  /** Its `concurrentMax`. */
  readonly concurrentMax: number;
  /** Its `queueConcurrentMax`. */
  readonly queueConcurrentMax: number | undefined;
  /** Its `queueRateLimit`. */
  readonly queueRateLimit: Quota | undefined;
  /** True if its coordinator has a `codec`. */
  readonly hasCodec?: true;
  /** For the worker of a workflow, the versions that it has. */
  readonly versions?: readonly number[] | undefined;
}

export type WorkerReport = Omit<QueueWorkerInfo, 'host' | 'pid' | 'startedAt' | 'seenAt'>;

/** The stored format. Times are on the backend's clock, if it has one. */
interface Report extends Pick<QueueWorkerInfo, 'host' | 'pid'> {
  readonly seenAtMs: number;
  readonly workers: readonly (WorkerReport & { readonly ageMs: number })[];
}

export class WorkerDirectory {
  readonly #context: Context<unknown>;
  /** When each worker was started, on the monotonic clock. */
  readonly #workers = new Map<() => WorkerReport, number>();
  #key: string | undefined;
  #revision = 0n;
  #reports = 0;
  #timer: Disposable | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** Lists a worker until the returned function is called. */
  add(report: () => WorkerReport): () => Promise<void> {
    this.#workers.set(report, this.#context.env.clock.monotonic());
    this.#schedule(CHANGE_DELAY_MS);
    return () => {
      this.#workers.delete(report);
      this.#schedule(CHANGE_DELAY_MS);
      return this.#workers.size === 0 && this.#key !== undefined ? this.#write() : Promise.resolve();
    };
  }

  #schedule(delayMs: number): void {
    const { env, backend } = this.#context;
    this.#timer?.[Symbol.dispose]();
    if (this.#workers.size === 0) return;
    this.#timer = withoutAsyncContext(() =>
      after(env, delayMs, () => {
        if (backend.isInProcess !== true) this.#schedule(REPORT_MS);
        void this.#write();
      }),
    );
  }

  #write(): Promise<void> {
    this.#writing = this.#writing.then(() => this.#send()).catch(() => {});
    return this.#writing;
  }

  async #send(): Promise<void> {
    const { env, backend, serverClock } = this.#context;
    const records = withTimeouts(env, backend.records, TIMEOUT_MS);
    this.#key ??= PREFIX + randomId(env);
    if (this.#workers.size > 0) await serverClock.refresh();
    const value = this.#workers.size === 0 ? undefined : new TextEncoder().encode(JSON.stringify(this.#report()));
    const isNew = this.#revision === 0n;
    let result = await records.put(this.#key, value, this.#revision, undefined, 'kept');
    // The response to an earlier write was lost, or the record has expired.
    const hadChanged = !result.stored;
    if (hadChanged) result = await records.put(this.#key, value, result.revision, undefined, 'kept');
    this.#revision = result.revision;
    const needsExpiry = isNew || hadChanged || ++this.#reports % (REPORTS_KEPT / 2) === 0;
    if (value !== undefined && needsExpiry && backend.isInProcess !== true)
      await records.expire?.(this.#key, REPORTS_KEPT * REPORT_MS);
  }

  #report(): Report {
    const { env, serverClock, values } = this.#context;
    const process = isProcessEnv(env) ? globalThis.process : undefined;
    const now = env.clock.monotonic();
    return {
      host: process?.getBuiltinModule?.('node:os')?.hostname(),
      pid: process?.pid,
      seenAtMs: Math.floor(serverClock.now()),
      workers: [...this.#workers].map(([report, startedAt]) => ({
        ...report(),
        ...(values.hasCodec && { hasCodec: true }),
        ageMs: Math.floor(now - startedAt),
      })),
    };
  }
}

/** Lists the workers of all queues, oldest first. */
export async function listWorkers(
  { env, backend, serverClock }: Context<unknown>,
  timeoutMs: number,
): Promise<QueueWorkerInfo[]> {
  const records = withTimeouts(env, backend.records, timeoutMs);
  const [keys] = await Promise.all([records.list(PREFIX), serverClock.refresh()]);
  const found: QueueWorkerInfo[] = [];
  for (const { key } of keys) {
    const record = await records.get(key);
    if (record === undefined) continue;
    const { host, pid, seenAtMs, workers }: Report = JSON.parse(new TextDecoder().decode(record.value));
    if (backend.isInProcess !== true && serverClock.now() - seenAtMs > SILENCE_MAX_MS) continue;
    for (const { ageMs, ...worker } of workers)
      found.push({ ...worker, host, pid, startedAt: new Date(seenAtMs - ageMs), seenAt: new Date(seenAtMs) });
  }
  return found.sort((a, b) => a.startedAt.getTime() - b.startedAt.getTime());
}

import type { Fence } from '../../ports/backend.ts';
import type { Records } from '../../runtime/async/batched-records.ts';
import { retry } from '../../runtime/async/retry.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isOutage, isTooLarge, LARGE_BYTES } from '../../runtime/errors/classify.ts';
import { JOB_PREFIX, type JobRecord } from './job-record.ts';
import { decodeRecord, encodeRecord } from './record-format.ts';

export interface Snapshot {
  readonly record: JobRecord | undefined;
  readonly revision: bigint;
}

/** Returns the new record, or its argument to write nothing. It is called again after each conflict. */
type Update = (record: JobRecord | undefined) => JobRecord | undefined;

/** Reads and writes the record of one job. Each request has a timeout. */
export class JobStore {
  readonly #context: Context<unknown>;
  readonly #name: string;
  readonly #timeoutMs: number;
  readonly #records: Records;
  #existed = false;

  constructor(context: Context<unknown>, name: string, timeoutMs: number, records: Records = context.backend.records) {
    this.#context = context;
    this.#name = name;
    this.#timeoutMs = timeoutMs;
    this.#records = records;
  }

  /** Reads the server's clock, so that an instance with a wrong clock still runs the job on time. */
  now(): Promise<number> {
    const { backend, env, serverClock } = this.#context;
    if (backend.now === undefined) return Promise.resolve(env.clock.wall());
    return this.#request('reading the server time', () => serverClock.read());
  }

  async read(): Promise<Snapshot> {
    const { warnings } = this.#context;
    const isExpected = this.#existed;
    const stored = await this.#request('reading', () => this.#records.get(JOB_PREFIX + this.#name));
    this.#existed = stored !== undefined;
    if (isExpected && stored === undefined) {
      const message = `the record of cron job ${this.#name} has disappeared, so it restarts as new and unpaused, and missed runs are skipped: call runNow() if one is needed`;
      warnings.emit('QUORATE_JOB', message);
    }
    return { record: stored && decodeRecord(this.#context.values, stored.value), revision: stored?.revision ?? 0n };
  }

  /**
   * Applies `update` with compare-and-set, repeating it after a conflict. Returns the record as it was then.
   *
   * @param cached An earlier read, which saves a request. It is trusted only if the write confirms its revision.
   */
  async update(update: Update, fence?: Fence, cached?: Snapshot): Promise<Snapshot> {
    for (let snapshot = cached ?? (await this.read()); ; snapshot = await this.read()) {
      const { record, revision } = snapshot;
      const updated = update(record);
      if (updated !== undefined && updated !== record) {
        const written = await this.#write(updated, revision, fence);
        if (written !== undefined) return written;
      } else if (snapshot !== cached) return snapshot;
    }
  }

  /** Returns false if the record has changed since `revision`. */
  async delete(revision: bigint): Promise<boolean> {
    const { records } = this.#context.backend;
    return (await this.#request('deleting', () => records.put(JOB_PREFIX + this.#name, undefined, revision))).stored;
  }

  /** Limits the concurrency of the application's calls, which may concern thousands of jobs at once. */
  limited<T>(call: () => Promise<T>): Promise<T> {
    return this.#context.limiters
      .calls('job')
      .run(call, { what: `cron job ${this.#name}`, shedAfterMs: this.#timeoutMs });
  }

  /**
   * Returns undefined after a conflict. If the record is too large for the backend, drops the older half of its
   * history. Otherwise it would never run.
   */
  async #write(record: JobRecord, revision: bigint, fence: Fence | undefined): Promise<Snapshot | undefined> {
    const { env } = this.#context;
    const bytes = encodeRecord(this.#context.values, record);
    try {
      const put = () => this.#records.put(JOB_PREFIX + this.#name, bytes, revision, fence);
      const result = await this.#request('writing', put);
      return result.stored ? { record, revision: result.revision } : undefined;
    } catch (error) {
      if (!isTooLarge(error, bytes.length) || bytes.length < LARGE_BYTES || record.runs.length < 2) throw error;
      const shorter = { ...record, runs: record.runs.slice(Math.floor(record.runs.length / 2)) };
      // A server may close the connection after refusing a large request, and the next request may get that connection.
      const retryIf = (next: unknown, failures: number) =>
        failures === 1 && isOutage(next) && next.code === 'unavailable';
      return retry(env, () => this.#write(shorter, revision, fence), { delayMs: 0, retryIf });
    }
  }

  #request<T>(what: string, send: () => Promise<T>): Promise<T> {
    return withTimeout(this.#context.env, this.#timeoutMs, `${what} for cron job ${this.#name}`, send);
  }
}

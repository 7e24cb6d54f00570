import type { Fence } from '../../ports/backend.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isTooLarge, LARGE_BYTES } from '../../runtime/errors/classify.ts';
import { JOBS } from './history.ts';
import { decodeRecord, encodeRecord, type JobRecord } from './job-record.ts';

export interface Page {
  readonly record: JobRecord | undefined;
  readonly revision: bigint;
}

/** May be asked several times, and gives the same record when there is nothing to do. */
type Change = (record: JobRecord | undefined) => JobRecord | undefined;

/** The record of one job on its engine, and the time there. */
export class JobBook<Tx> {
  readonly #context: Context<Tx>;
  readonly #name: string;
  readonly #timeoutMs: number;
  #wasThere = false;

  constructor(context: Context<Tx>, name: string, timeoutMs: number) {
    this.#context = context;
    this.#name = name;
    this.#timeoutMs = timeoutMs;
  }

  /** By the engine's clock, so that instances whose own is wrong are on time. */
  now(): Promise<number> {
    const { backend, env, serverClock } = this.#context;
    if (backend.now === undefined) return Promise.resolve(env.clock.wall());
    return this.#ask('reading the server time', () => serverClock.read());
  }

  async read(): Promise<Page> {
    const { records } = this.#context.backend;
    const isExpected = this.#wasThere;
    const stored = await this.#ask('reading', () => records.get(JOBS + this.#name));
    this.#wasThere = stored !== undefined;
    if (isExpected && stored === undefined) {
      const message = `the record of job ${this.#name} has disappeared, so the job restarts as new and unpaused, and missed runs are skipped: call runNow() if one is needed`;
      globalThis.process?.emitWarning?.(message, { code: 'QUORATE_JOB' });
    }
    return { record: stored && decodeRecord(stored.value), revision: stored?.revision ?? 0n };
  }

  /** `guess`: what was read a while ago. It counts only where a write shows that it still holds. */
  async change(change: Change, under?: Fence, guess?: Page): Promise<void> {
    for (let page = guess ?? (await this.read()); ; page = await this.read()) {
      const { record, revision } = page;
      const changed = change(record);
      if (changed !== undefined && changed !== record) {
        if (await this.#write(changed, revision, under)) return;
      } else if (page !== guess) return;
    }
  }

  /** A history that has outgrown what the engine takes loses its older half: else the job would never run again. */
  async #write(record: JobRecord, revision: bigint, under: Fence | undefined): Promise<boolean> {
    const { records } = this.#context.backend;
    const bytes = encodeRecord(record);
    try {
      return (await this.#ask('writing', () => records.put(JOBS + this.#name, bytes, revision, under))).stored;
    } catch (error) {
      if (!isTooLarge(error, bytes.length) || bytes.length < LARGE_BYTES || record.runs.length < 2) throw error;
      const shorter = { ...record, runs: record.runs.slice(Math.floor(record.runs.length / 2)) };
      const write = (): Promise<boolean> => this.#write(shorter, revision, under);
      // MySQL hangs up after its refusal, and this may get that connection.
      return write().catch((next) => (Object(next).code === 'unavailable' ? write() : Promise.reject(next)));
    }
  }

  /** For what the application asks, perhaps of thousands of jobs. */
  inTurn<T>(call: () => Promise<T>): Promise<T> {
    return this.#context.limiters.calls('job').run(call, { what: `job ${this.#name}`, shedAfterMs: this.#timeoutMs });
  }

  #ask<T>(what: string, call: () => Promise<T>): Promise<T> {
    return withTimeout(this.#context.env, this.#timeoutMs, `${what} for job ${this.#name}`, call);
  }
}

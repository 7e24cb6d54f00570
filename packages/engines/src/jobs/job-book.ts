import type { Place } from '../lock/lock.ts';
import type { Fence } from '../ports.ts';
import { limited } from '../world.ts';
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
  readonly #place: Place<Tx>;
  readonly #name: string;
  readonly #timeoutMs: number;

  constructor(place: Place<Tx>, name: string, timeoutMs: number) {
    this.#place = place;
    this.#name = name;
    this.#timeoutMs = timeoutMs;
  }

  /** By the engine's clock, so that instances whose own is wrong are on time. */
  now(): Promise<number> {
    const { engine, env, running } = this.#place;
    if (engine.now === undefined) return Promise.resolve(env.clock.wall());
    return this.#ask('asking for the time', () => running.time.ask(env, () => engine.now!()));
  }

  async read(): Promise<Page> {
    const { records } = this.#place.engine;
    const stored = await this.#ask('reading', () => records.get(JOBS + this.#name));
    return { record: stored && decodeRecord(stored.value), revision: stored?.revision ?? 0n };
  }

  /** `guess`: what was read a while ago. It counts only where a write shows that it still holds. */
  async change(change: Change, under?: Fence, guess?: Page): Promise<void> {
    const { records } = this.#place.engine;
    for (let page = guess ?? (await this.read()); ; page = await this.read()) {
      const { record, revision } = page;
      const changed = change(record);
      if (changed !== undefined && changed !== record) {
        const put = () => records.put(JOBS + this.#name, encodeRecord(changed), revision, under);
        if ((await this.#ask('writing', put)).stored) return;
      } else if (page !== guess) return;
    }
  }

  /** For what the application asks, perhaps of thousands of jobs. */
  inTurn<T>(call: () => Promise<T>): Promise<T> {
    const { env, running } = this.#place;
    return running.calls.run(env, `the job ${this.#name}`, this.#timeoutMs, call);
  }

  #ask<T>(what: string, call: () => Promise<T>): Promise<T> {
    return limited(this.#place.env, this.#timeoutMs, `${what} for the job ${this.#name}`, call);
  }
}

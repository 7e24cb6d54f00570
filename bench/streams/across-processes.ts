/** The workloads whose producers are in this process, and whose consumer is in another. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { killOnExit } from '../cleanup.ts';
import { median } from '../core/report.ts';
import type { Timing } from '../engines/measure.ts';
import { type Endpoint, IMPLEMENTATIONS, type Implementation } from './endpoints.ts';

export const EVENTS_MAX = 20_000_000;
const KEYS = 1024;

export interface Load {
  readonly callers: number;
  /** The events of each append. */
  readonly size: number;
  readonly isTransactional?: boolean;
}

/** A producer and its consumer on an empty server. */
export class Pair {
  readonly #producer: Endpoint;
  readonly #consumer: ChildProcess;
  #count = 0;

  static async start(implementation: Implementation, url: string): Promise<Pair> {
    const producer = await implementation.open(url);
    const args = [String(IMPLEMENTATIONS.indexOf(implementation)), url];
    const pair = new Pair(producer, killOnExit(fork(new URL('./consumer-process.ts', import.meta.url), args)));
    await pair.#deliver(false);
    return pair;
  }

  private constructor(producer: Endpoint, consumer: ChildProcess) {
    this.#producer = producer;
    this.#consumer = consumer;
  }

  /** Returns the events per second until the last is consumed, and how many are missing. */
  async rate(load: Load, { forMs, warmUpCalls }: Timing): Promise<[number, number]> {
    // A batch counts as ten calls.
    const warmAt = this.#count + warmUpCalls * Math.max(1, load.size / 10);
    await this.#flow(load, () => this.#count < warmAt);
    const before = this.#count;
    const startedAt = performance.now();
    const missing = await this.#flow(load, () => performance.now() < startedAt + forMs);
    return [((this.#count - before) / (performance.now() - startedAt)) * 1000, missing];
  }

  /** Returns the median time from the call of `append` to the handler, in milliseconds. */
  async latency(events: number, pauseMs: number, isTransactional: boolean): Promise<number> {
    const samples: number[] = [];
    while (samples.length < events) {
      if (pauseMs > 0) await delay(pauseMs);
      samples.push(await this.#deliver(isTransactional));
    }
    return median(samples);
  }

  async stop(): Promise<void> {
    this.#consumer.disconnect();
    await Promise.all([once(this.#consumer, 'exit'), this.#producer.close()]);
  }

  async #flow({ callers, size, isTransactional = false }: Load, hasMore: () => boolean): Promise<number> {
    const next = () => ({ key: `k${this.#count % KEYS}`, body: { n: ++this.#count } });
    const call = async (): Promise<void> => {
      while (hasMore()) await this.#producer.append(Array.from({ length: size }, next), isTransactional);
    };
    await Promise.all(Array.from({ length: callers }, call));
    this.#consumer.send(this.#count);
    return (await once(this.#consumer, 'message'))[0];
  }

  async #deliver(isTransactional: boolean): Promise<number> {
    const handled = once(this.#consumer, 'message');
    const calledAt = process.hrtime.bigint();
    await this.#producer.append([{ key: 'k', body: { n: ++this.#count, isTimed: true } }], isTransactional);
    return Number(BigInt((await handled)[0]) - calledAt) / 1e6;
  }
}

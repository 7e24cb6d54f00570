import { Batcher, nextMicrotask } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import { type NewStreamEvent, STREAM_PAGE_MAX } from '../../../ports/stream-store.ts';
import { retry } from '../../../runtime/async/retry.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { asUnknown, EngineError } from '../../../runtime/errors/engine-error.ts';
import { randomId } from '../../../runtime/random-id.ts';
import type { Log } from './log.ts';
import type { Upkeep } from './upkeep.ts';

const ATTEMPTS_MAX = 3;
/** Calls are merged up to this size, which every backend accepts in one request. */
const MERGED_MAX_LENGTH = 256 * 1024;
const EVENT_OVERHEAD = 256;

interface Call {
  readonly events: readonly NewStreamEvent[];
  /** The number of outages before the call was made. */
  readonly outages: number;
}

/**
 * Appends outside transactions. One request is in flight at a time, so events keep the order of their calls, and the
 * calls that arrive meanwhile share the next request.
 */
export class Appender<Tx> {
  readonly #log: Log<Tx>;
  readonly #upkeep: Upkeep<Tx>;
  readonly #batcher: Batcher<Call, undefined>;
  #outages = 0;
  #lastOutage: unknown;
  #barrier: Promise<unknown> | undefined;

  constructor(log: Log<Tx>, upkeep: Upkeep<Tx>) {
    this.#log = log;
    this.#upkeep = upkeep;
    this.#batcher = new Batcher({
      concurrentMax: 1,
      sizeMax: MERGED_MAX_LENGTH,
      // The callers of one request continue together. Otherwise the first of them would get the next request alone.
      defer: nextMicrotask,
      send: (calls) => this.#send(calls),
    });
  }

  append(events: readonly NewStreamEvent[]): Promise<undefined> {
    let size = 0;
    for (const { key, body, headers } of events) size += EVENT_OVERHEAD + key.length + body.length + headers.length;
    return this.#batcher.add({ events, outages: this.#outages }, size);
  }

  /** Holds back later requests until `promise` resolves. It must not reject. */
  waitFor(promise: Promise<void>): void {
    this.#barrier = Promise.all([this.#barrier, promise]).then(() => {});
  }

  /**
   * Calls that waited behind a failed request fail too. Otherwise the line would grow for as long as an outage lasts.
   */
  async #send(calls: readonly Call[]): Promise<(undefined | Promise<never>)[]> {
    if (this.#barrier !== undefined) await this.#barrier;
    const current = new Set(calls.filter(({ outages }) => outages === this.#outages));
    const cause = this.#lastOutage;
    const outcomes = await this.#writeEach([...current]);
    return calls.map((call) => {
      if (current.has(call)) return outcomes.has(call) ? Promise.reject(outcomes.get(call)) : undefined;
      const message = `nothing was appended, because an earlier call has failed: ${reasonOf(cause)}`;
      return Promise.reject(new EngineError('unavailable', message, { outcome: 'not-applied', cause }));
    });
  }

  /** Returns the errors of the calls that failed. */
  async #writeEach(calls: readonly Call[]): Promise<Map<Call, unknown>> {
    try {
      if (calls.length > 0) await this.#write(calls.flatMap(({ events }) => events));
      return new Map();
    } catch (error) {
      if (isTransient(error)) [this.#outages, this.#lastOutage] = [this.#outages + 1, error];
      const isRefused = error instanceof EngineError && !error.retryable && error.outcome === 'not-applied';
      if (calls.length === 1 || !isRefused) return new Map(calls.map((call) => [call, error]));
      // An event that the server refuses must not fail the other calls. They are sent in turn, to keep their order.
      const errors: [Call, unknown][] = [];
      for (const call of calls) errors.push(...(await this.#writeEach([call])));
      return new Map(errors);
    }
  }

  async #write(events: readonly NewStreamEvent[]): Promise<void> {
    const log = this.#log;
    const { env } = log.context;
    const id = randomId(env);
    const timeoutMs = log.settings.timeoutMs * Math.ceil(events.length / STREAM_PAGE_MAX);
    let mayBeStored = false;
    const send = async (): Promise<void> => {
      await log.open();
      await log.request((store) => store.append(log.name, { id, partitions: log.partitions, events }), timeoutMs);
    };
    const retryIf = (error: unknown, failures: number): boolean => {
      mayBeStored ||= error instanceof EngineError && error.outcome === 'unknown';
      return isTransient(error) && failures < ATTEMPTS_MAX;
    };
    try {
      await retry(env, send, { delayMs: 100, retryIf });
    } catch (error) {
      throw mayBeStored && error instanceof EngineError ? asUnknown(error) : error;
    } finally {
      // Also after a failure, because trimming makes room on a full server.
      void this.#upkeep.run();
    }
  }
}

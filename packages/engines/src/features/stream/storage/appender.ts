import { Batcher, nextMicrotask } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import {
  type NewStreamEvent,
  STREAM_PAGE_MAX,
  type StreamAppend,
  type StreamRefusal,
} from '../../../ports/stream-store.ts';
import { retry } from '../../../runtime/async/retry.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { asUnknown, EngineError } from '../../../runtime/errors/engine-error.ts';
import { asRepeats } from '../../../runtime/identity.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { byteLength } from '../../../runtime/values/size.ts';
import { eventSubject, type RequestedEvent, withoutRepeats } from '../events.ts';
import type { Log } from './log.ts';
import type { Upkeep } from './upkeep.ts';

const ATTEMPTS_MAX = 3;
/** The size limit for merging `append()` calls into one request. Every backend accepts a request of this size. */
const MERGED_MAX_BYTES = 2 ** 20;
const EVENT_OVERHEAD = 256;
/**
 * A body shorter than this may be escaped in the request, which makes it longer. To estimate the request's size,
 * `sizeOf` therefore counts four bytes for each character of such a body.
 */
const LARGE_BODY_LENGTH = 4096;

const sizeOf = ({ key, body, headers, fingerprint = '' }: NewStreamEvent): number =>
  4 * (EVENT_OVERHEAD + key.length + headers.length + fingerprint.length) +
  (body.length < LARGE_BODY_LENGTH ? 4 * body.length : byteLength(body));

/** One call of `append()`. */
export interface Call extends Pick<StreamAppend, 'expectedVersion'> {
  readonly events: readonly RequestedEvent[];
}

interface QueuedCall extends Call {
  /** The value of `Appender.#outages` when the call was made. If that rises while the call waits, the call fails. */
  readonly outages: number;
}

interface Request {
  readonly id: string;
  /** Resolves with the error of each call that has failed. This promise never rejects. */
  readonly errors: Promise<ReadonlyMap<Call, unknown>>;
}

/** Builds the store's append request from a call and the stream's options. */
export const appendOf = <Tx>(log: Log<Tx>, id: string, mayRepeat: boolean, call: Call): StreamAppend => ({
  id,
  mayRepeat,
  partitions: log.partitions,
  isVersioned: log.isVersioned,
  expectedVersion: call.expectedVersion,
  events: call.events,
});

/**
 * Handles an append that the store has refused. If the only reason is that some events repeat stored events with the
 * same ids, it returns a call that marks them as repeats, to be sent again. Otherwise it throws.
 */
export function afterRefusal<Tx>({ context, name: stream }: Log<Tx>, call: Call, refusal: StreamRefusal): Call {
  if (refusal.kind === 'used')
    return { ...call, events: asRepeats(context.values, call.events, refusal.used, eventSubject(stream)) };
  const outcome = 'not-applied';
  if (refusal.kind !== 'version') {
    const message = `stream ${stream} has events without versions: remove the option versioned, or use a new stream`;
    throw new EngineError('mismatch', message, { outcome });
  }
  const found =
    refusal.version === undefined ? 'has changed since the transaction began' : `has version ${refusal.version}`;
  const message = `key ${call.events[0]!.key} of stream ${stream} ${found}, but version ${call.expectedVersion} was expected: read it again`;
  throw new EngineError('refused', message, { reason: 'version-conflict', outcome });
}

/**
 * The error for a call that was queued behind a request that failed in an outage. If queued calls were sent instead,
 * they would pile up for as long as the outage lasts.
 */
const behindFailure = (cause: unknown): EngineError =>
  new EngineError('unavailable', `nothing was appended, because an earlier call has failed: ${reasonOf(cause)}`, {
    outcome: 'not-applied',
    cause,
  });

const hasUnknownOutcome = (error: unknown): boolean => error instanceof EngineError && error.outcome === 'unknown';

/**
 * Sends the appends that are not in a transaction, in the order of the calls. The calls that arrive during a request
 * share the next request.
 *
 * In a versioned stream, each call has its own request instead, and waits only for earlier calls with the same keys.
 * The reason is that a request to such a stream can block on a key that a transaction has locked.
 */
export class Appender<Tx> {
  readonly #log: Log<Tx>;
  readonly #upkeep: Upkeep<Tx>;
  readonly #batcher: Batcher<QueuedCall, undefined>;
  #outages = 0;
  #lastOutage: unknown;
  #barrier: Promise<unknown> | undefined;
  /** The latest request that `#batcher` has sent. Undefined once that request has ended. */
  #inFlight: Request | undefined;
  #producer: string | undefined;
  #count = 0;
  /** The result of the latest call that went through `#batcher`, which merges calls into one request. */
  #lastMerged: Promise<void> | undefined;
  /** In a versioned stream, the result of the latest unfinished call for each key. */
  readonly #lastOfKey = new Map<string, Promise<unknown>>();

  constructor(log: Log<Tx>, upkeep: Upkeep<Tx>) {
    this.#log = log;
    this.#upkeep = upkeep;
    this.#batcher = new Batcher({
      concurrentMax: log.store.pipelines ? 2 : 1,
      sizeMax: MERGED_MAX_BYTES,
      // The callers of one request resume together. Deferring lets their next calls share a request too. Otherwise the
      // first of those calls would be sent alone.
      defer: nextMicrotask,
      send: (calls) => this.#send(calls),
    });
  }

  append(call: Call): Promise<void> {
    if (this.#log.locksKeys) return this.#appendAlone(call);
    const { events } = call;
    let size = 0;
    for (let at = 0; at < events.length; at++) size += sizeOf(events[at]!);
    this.#lastMerged = this.#batcher.add({ events, outages: this.#outages }, size);
    return this.#lastMerged;
  }

  /** Delays later requests until `promise` resolves. `promise` must not reject. */
  waitFor(promise: Promise<void>): void {
    this.#barrier = Promise.all([this.#barrier, promise]).then(() => {});
  }

  #appendAlone(call: Call): Promise<void> {
    const keys = new Set(call.events.map(({ key }) => key));
    const earlier = new Set([...keys].map((key) => this.#lastOfKey.get(key)));
    const append = async (): Promise<void> => {
      await Promise.allSettled([this.#barrier, this.#lastMerged]);
      for (const result of await Promise.allSettled(earlier))
        if (result.status === 'rejected' && isTransient(result.reason))
          throw behindFailure(result.reason.cause ?? result.reason);
      await this.#write(call, randomId(this.#log.context.env));
    };
    const done = append().finally(() => {
      for (const key of keys) if (this.#lastOfKey.get(key) === done) this.#lastOfKey.delete(key);
    });
    for (const key of keys) this.#lastOfKey.set(key, done);
    return done;
  }

  /** Sends the calls in one request, and returns a rejected promise for each call that has failed. */
  async #send(calls: readonly QueuedCall[]): Promise<(Promise<never> | undefined)[]> {
    if (this.#barrier !== undefined) await this.#barrier;
    const [previous, id] = [this.#inFlight, this.#nextId()];
    const errors = this.#writeAfter(previous, calls, id);
    this.#inFlight = { id, errors };
    const failed = await errors;
    if (this.#inFlight?.id === id) this.#inFlight = undefined;
    return calls.map((call) => (failed.has(call) ? Promise.reject(failed.get(call)) : undefined));
  }

  #nextId(): string {
    this.#count = (this.#count + 1) % 2 ** 32;
    if (this.#count === 0 || this.#producer === undefined)
      this.#producer = randomId(this.#log.context.env).slice(0, 16);
    return this.#producer + this.#count.toString(16).padStart(8, '0');
  }

  /**
   * Writes the calls, and returns the errors of those that failed.
   *
   * @param previous The preceding request, if it is still in flight. The calls are sent without waiting for it, and the
   * store applies them only if it has applied `previous`. If that attempt fails, the calls are sent again after
   * `previous` has ended.
   */
  async #writeAfter(
    previous: Request | undefined,
    calls: readonly QueuedCall[],
    id: string,
  ): Promise<Map<Call, unknown>> {
    const isCurrent = ({ outages }: QueuedCall): boolean => outages === this.#outages;
    let mayBeStored = false;
    if (previous !== undefined) {
      const sendEarly = async () =>
        calls.every(isCurrent) ? this.#attempt(this.#merged(calls), id, previous.id) : 'unsent';
      const [result] = await Promise.allSettled([sendEarly(), previous.errors]);
      if (result.status === 'fulfilled' && result.value === undefined) return new Map();
      mayBeStored = result.status === 'rejected' && hasUnknownOutcome(result.reason);
    }
    const stale = calls.filter((call) => !isCurrent(call));
    const failure = stale.length === 0 ? undefined : behindFailure(this.#lastOutage);
    const errors = await this.#writeEach(calls.filter(isCurrent), id, mayBeStored);
    for (const call of stale) errors.set(call, mayBeStored ? asUnknown(failure!) : failure);
    return errors;
  }

  /** Writes the calls in one request, and returns the errors of those that failed. */
  async #writeEach(calls: readonly Call[], id: string, mayBeStored: boolean): Promise<Map<Call, unknown>> {
    try {
      if (calls.length > 0) await this.#write(this.#merged(calls), id, mayBeStored);
      return new Map();
    } catch (error) {
      if (isTransient(error)) {
        this.#outages += 1;
        this.#lastOutage = error;
      }
      const isRefused = error instanceof EngineError && !error.retryable && error.outcome === 'not-applied';
      if (calls.length === 1 || !isRefused) return new Map(calls.map((call) => [call, error]));
      // The server has refused the merged request, perhaps because of one event. Send each call separately and in
      // order, so that only the faulty call fails.
      const errors: [Call, unknown][] = [];
      for (const call of calls) errors.push(...(await this.#writeEach([call], randomId(this.#log.context.env), false)));
      return new Map(errors);
    }
  }

  async #write(call: Call, id: string, mayBeStored: boolean = false): Promise<void> {
    const retryIf = (error: unknown, failures: number): boolean => {
      mayBeStored ||= hasUnknownOutcome(error);
      return isTransient(error) && failures < ATTEMPTS_MAX;
    };
    let refusal: StreamRefusal | undefined;
    try {
      refusal = await retry(this.#log.context.env, () => this.#attempt(call, id), { delayMs: 100, retryIf });
    } catch (error) {
      throw mayBeStored && error instanceof EngineError ? asUnknown(error) : error;
    }
    if (refusal !== undefined) await this.#write(afterRefusal(this.#log, call, refusal), id, mayBeStored);
  }

  async #attempt(call: Call, id: string, follows?: string): Promise<StreamRefusal | undefined> {
    const log = this.#log;
    const timeoutMs = log.settings.timeoutMs * Math.ceil(call.events.length / STREAM_PAGE_MAX);
    try {
      if (!this.#upkeep.isReady) await this.#upkeep.beforeAppend();
      return await log.request(
        (store) => store.append(log.name, { ...appendOf(log, id, true, call), follows }),
        timeoutMs,
      );
    } finally {
      // Trim expired events even after a failed append. The server may be full, and trimming frees space.
      void this.#upkeep.run();
    }
  }

  #merged(calls: readonly Call[]): Call {
    const events: RequestedEvent[] = [];
    for (let at = 0; at < calls.length; at++) events.push(...calls[at]!.events);
    return { events: withoutRepeats(this.#log.context.values, this.#log.name, events) };
  }
}

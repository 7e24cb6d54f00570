/**
 * The subscriber's side of subscriptions. A subscriber polls only while it waits for a value, so nothing is buffered
 * and a slow one skips to the latest value. The subscribers of one read in this process share their polls, if they
 * have the same context.
 *
 * The owner stores nothing about them. After a move or a crash, the caller sends the poll to the next owner.
 */
import { EngineError } from '@quorate/engines';
import { randomId } from '@quorate/engines/internal';
import { sleep, sleepUnlessAborted } from '@quorate/env/async';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { digestOf } from '../runtime/keys.ts';
import { errorOf, isSuccess, type Outcome, type ReadRequest, resultOf, UNCHANGED } from '../runtime/messages.ts';
import type { Scope } from '../runtime/scope.ts';
import type { Caller } from './caller.ts';

interface Value {
  readonly outcome: Outcome;
  readonly digest: string;
  /** The version of the state that it was last confirmed for. */
  readonly version: string | undefined;
}

type Signals = readonly (AbortSignal | undefined)[];

interface Waiter {
  /** Undefined until it has had its first value. */
  readonly seen: Value | undefined;
  readonly timeoutMs: number;
  /** Undefined ends the subscription. */
  resolve(value: Value | undefined): void;
  reject(error: unknown): void;
}

/** How long the owner holds a poll. It bounds the delay after a lost response, and the life of an abandoned poll. */
const WAIT_MS = 20_000;
/** The pause after a failure, and between polls of an owner that holds too many already. */
const PAUSE_MS = 250;

export class Subscriptions {
  readonly #scope: Scope;
  readonly #caller: Caller;
  readonly #closing: AbortSignal;
  readonly #feeds = new Map<string, Feed>();

  constructor(scope: Scope, caller: Caller, closing: AbortSignal) {
    this.#scope = scope;
    this.#caller = caller;
    this.#closing = closing;
  }

  subscribe(request: ReadRequest, timeoutMs: number, signal: AbortSignal | undefined): AsyncGenerator<unknown, void> {
    const ended = new AbortController();
    const values = this.#values(request, timeoutMs, [ended.signal, signal, this.#closing]);
    const end = values.return.bind(values);
    // A generator would return only after its next value, which may never come.
    values.return = (result) => {
      ended.abort(null);
      return end(result);
    };
    return values;
  }

  async *#values(request: ReadRequest, timeoutMs: number, signals: Signals): AsyncGenerator<unknown, void> {
    const key = JSON.stringify([request.actor, request.method, request.args, request.context]);
    let seen: Value | undefined;
    while (!signals.some((signal) => signal?.aborted)) {
      const feed = this.#feeds.get(key) ?? new Feed(this.#scope, this.#caller, request, () => this.#feeds.delete(key));
      this.#feeds.set(key, feed);
      seen = await feed.next(seen, timeoutMs, signals);
      if (seen !== undefined) yield resultOf(seen.outcome);
    }
  }
}

/** Polls one read while anyone waits for it. It has one request in flight, so its values never go back in time. */
class Feed {
  readonly #scope: Scope;
  readonly #caller: Caller;
  readonly #request: ReadRequest;
  readonly #ended: () => void;
  readonly #id: string;
  readonly #waiters = new Set<Waiter>();
  /** The request in flight. `held` is the value whose change it waits for, if any. */
  #current: { readonly held: Value | undefined; readonly cancel: AbortController } | undefined;

  constructor(scope: Scope, caller: Caller, request: ReadRequest, ended: () => void) {
    this.#scope = scope;
    this.#caller = caller;
    this.#request = request;
    this.#ended = ended;
    this.#id = randomId(scope.env).slice(0, 16);
  }

  /** Resolves with a value that differs from `seen`, or with undefined if one of `signals` aborts first. */
  async next(seen: Value | undefined, timeoutMs: number, signals: Signals): Promise<Value | undefined> {
    let waiter: Waiter;
    const listener = { handleEvent: (): void => this.#remove(waiter) };
    for (const signal of signals) onAbort(signal, listener);
    try {
      return await new Promise((resolve, reject) => {
        waiter = { seen, timeoutMs, resolve, reject };
        this.#add(waiter);
      });
    } finally {
      for (const signal of signals) offAbort(signal, listener);
    }
  }

  #add(waiter: Waiter): void {
    this.#waiters.add(waiter);
    if (this.#current === undefined) return void this.#run();
    const { held, cancel } = this.#current;
    if (held !== undefined && held.digest !== waiter.seen?.digest) cancel.abort(null);
  }

  #remove(waiter: Waiter): void {
    this.#waiters.delete(waiter);
    waiter.resolve(undefined);
    if (this.#waiters.size === 0) this.#current?.cancel.abort(null);
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    while (this.#waiters.size > 0) {
      // A first value must come from a read that began after the subscription did.
      const asking = new Set(this.#waiters);
      const [first] = asking;
      const held = [...asking].every(({ seen }) => seen?.digest === first!.seen?.digest) ? first!.seen : undefined;
      const cancel = new AbortController();
      this.#current = { held, cancel };
      try {
        this.#deliver(await this.#poll(held, first!.timeoutMs, cancel.signal), asking);
      } catch (error) {
        if (!cancel.signal.aborted) await this.#failed(error, asking, cancel.signal);
      }
    }
    this.#ended();
  }

  /** Resolves with the current value or, with `held`, with the next one that differs. */
  async #poll(held: Value | undefined, timeoutMs: number, signal: AbortSignal): Promise<Value> {
    const { env, settings, afterCrash } = this.#scope;
    // A sandbox loses no response, and frequent polls would make it slow to skip days.
    const holdMs = afterCrash === undefined ? WAIT_MS : settings.leaseMs;
    const waitMs = held === undefined ? 0 : holdMs;
    for (let version = held?.version; ;) {
      const request = { ...this.#request, poll: { id: this.#id, digest: held?.digest, version, waitMs } };
      const deadline = Instant.add(env.clock.monotonic(), waitMs + timeoutMs);
      const response = await this.#caller.poll(request, deadline, signal);
      const { outcome } = response;
      version = response.version;
      if (outcome !== UNCHANGED && outcome !== held?.outcome) {
        if (!isSuccess(outcome)) throw errorOf(outcome, 'not-applied');
        return { outcome, digest: digestOf(outcome), version };
      }
      if (version === undefined) await sleep(env, PAUSE_MS, signal);
    }
  }

  #deliver(value: Value, asking: ReadonlySet<Waiter>): void {
    for (const waiter of this.#waiters) {
      if (waiter.seen === undefined ? !asking.has(waiter) : waiter.seen.digest === value.digest) continue;
      this.#waiters.delete(waiter);
      waiter.resolve(value);
    }
  }

  /** A subscription that has had a value outlasts any outage. Before that, it fails like a read. */
  async #failed(error: unknown, asking: ReadonlySet<Waiter>, signal: AbortSignal): Promise<void> {
    const isTransient = error instanceof EngineError && error.retryable;
    for (const waiter of asking) {
      if (isTransient && waiter.seen !== undefined) continue;
      this.#waiters.delete(waiter);
      waiter.reject(error);
    }
    if (this.#waiters.size > 0) await sleepUnlessAborted(this.#scope.env, PAUSE_MS, signal);
  }
}

/**
 * One object for everything that a caller wraps around a request: the slot of a limiter, the timeout and the retries.
 * As separate functions, each of them would add closures and promises to every request.
 */
import type { TimeEnv } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { EngineError } from '../errors/engine-error.ts';
import type { Permit, PermitOptions } from '../limiter/permit.ts';
import { type RetryOptions, retry } from './retry.ts';

export interface RunOptions extends PermitOptions {
  /** Describes the request in an error message. */
  readonly what?: string | undefined;
  /** The request is shed only if the backend has been silent for this long while it waited. Default 0. */
  readonly shedAfterMs?: number;
}

/** The state of a limiter at the time when it admitted a request. */
export interface SentRequest {
  readonly at: number;
  readonly responses: number;
  readonly timeoutRounds: number;
}

/** What a request needs from a `ConcurrencyLimiter`. */
export interface RequestLimiter {
  readonly parent: RequestLimiter | undefined;
  enter(options: PermitOptions): Permit;
  /** Throws unless the request of a decided permit may be sent. Pass the result to `succeeded` or `failed`. */
  admit(permit: Permit, options: RunOptions): SentRequest;
  succeeded(sent: SentRequest): void;
  failed(sent: SentRequest, error: unknown): void;
}

export interface RequestOptions extends RunOptions {
  /** Each attempt waits for a slot of this limiter, and reports its result to it. */
  readonly limiter?: RequestLimiter | undefined;
  /** The timeout of one attempt. It starts once the limiter has admitted it, and does not cancel it. Default: none. */
  readonly timeoutMs?: number | undefined;
  /** Explains a timeout for which the server is not to blame. */
  readonly why?: string | undefined;
  /** By default there is one attempt. */
  readonly retry?: RetryOptions | undefined;
}

/** A timer that fires this late shows that the process was paused. */
const PAUSED_MS = 1000;
const NO_RESPONSE = 'the server is not responding, or the client has no free connection';

/** A suffix for the message of a timeout that fired long after its `deadline`. The server may not be at fault. */
export function pauseNote(env: TimeEnv, deadline: Instant): string {
  return env.clock.monotonic() - deadline > PAUSED_MS ? '; this process was paused during that time' : '';
}

/**
 * Calls `send` within the limits of `options`. A timeout rejects with `timed-out` and the outcome `unknown`. If the
 * limiter never admits the request, it rejects with a signal's reason, or with `timed-out` and `not-applied`.
 */
export function sendRequest<T>(env: TimeEnv, options: RequestOptions, send: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => new PendingRequest(env, options, send, resolve, reject).start());
}

/** The request behind {@link sendRequest}, for a caller that needs no promise. It calls one callback, once. */
export class PendingRequest<T> {
  readonly #env: TimeEnv;
  readonly #options: RequestOptions;
  readonly #send: () => Promise<T>;
  readonly #resolve: (value: T) => void;
  readonly #reject: (error: unknown) => void;
  #permit: Permit | undefined;
  #sent: SentRequest | undefined;
  #timer: Disposable | undefined;
  #isOver = false;

  constructor(
    env: TimeEnv,
    options: RequestOptions,
    send: () => Promise<T>,
    resolve: (value: T) => void,
    reject: (error: unknown) => void,
  ) {
    this.#env = env;
    this.#options = options;
    this.#send = send;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  start(): void {
    this.#permit = this.#options.limiter?.enter(this.#options);
    if (this.#permit?.decided === undefined) this.#attempt();
    else void this.#permit.decided.then(() => this.#attempt());
  }

  #attempt(): void {
    const { limiter, what, timeoutMs, why } = this.#options;
    const fail = (error: unknown): void => this.#fail(error);
    let response: Promise<T>;
    try {
      this.#sent = limiter?.admit(this.#permit!, this.#options);
      if (limiter?.parent === undefined) response = this.#sendWithTimeout();
      else response = sendRequest(this.#env, { limiter: limiter.parent, what, timeoutMs, why }, this.#send);
    } catch (error) {
      response = Promise.reject(error);
    }
    Promise.resolve(response).then((value) => this.#succeed(value), fail);
  }

  #sendWithTimeout(): Promise<T> {
    const { timeoutMs } = this.#options;
    if (timeoutMs !== undefined) {
      const deadline = Instant.add(this.#env.clock.monotonic(), timeoutMs);
      this.#timer = this.#env.timers.at(deadline, () => this.#timeOut(deadline));
    }
    return this.#send.call(undefined);
  }

  #timeOut(deadline: Instant): void {
    const { what = 'request', timeoutMs, why } = this.#options;
    const message = `${what}: no response within ${timeoutMs} ms: ${why ?? NO_RESPONSE}${pauseNote(this.#env, deadline)}`;
    const error = new EngineError('timed-out', message, { reason: why === undefined ? 'no-response' : undefined });
    // Like a response, a timeout arrives in a microtask, and so after the other timers that are due.
    this.#isOver = true;
    void Promise.resolve().then(() => this.#endWith(error));
  }

  #succeed(value: T): void {
    if (this.#isOver) return;
    if (this.#sent !== undefined) this.#options.limiter!.succeeded(this.#sent);
    this.#end();
    this.#resolve(value);
  }

  #fail(error: unknown): void {
    if (!this.#isOver) this.#endWith(error);
  }

  #endWith(error: unknown): void {
    const options = this.#options;
    if (this.#sent !== undefined) options.limiter!.failed(this.#sent, error);
    this.#end();
    if (options.retry === undefined) return this.#reject(error);
    const once = { ...options, retry: undefined };
    const attempt = (number: number): Promise<T> =>
      number === 1 ? Promise.reject(error) : sendRequest(this.#env, once, this.#send);
    retry(this.#env, attempt, options.retry).then(this.#resolve, this.#reject);
  }

  #end(): void {
    this.#isOver = true;
    this.#timer?.[Symbol.dispose]();
    this.#permit?.[Symbol.dispose]();
  }
}

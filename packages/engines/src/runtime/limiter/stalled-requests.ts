/**
 * Keeps retries from filling the application's pool. A request that has timed out keeps its connection for as long as
 * the server blocks it, for example behind a locked table, and each retry would block another.
 *
 * A retry is also the only way past a dead connection. So a request waits here only while stalled requests hold half of
 * the pool and one of them is like it, and even then one is let through now and then.
 */
import { after } from '@quorate/env/async';
import type { EngineEnv } from '../async/time.ts';
import { EngineError } from '../errors/engine-error.ts';
import { nameOfSubject } from '../intercept.ts';

/** A request without a response for this long is stalled. */
const STALLED_MS = 1000;
/** A request that has waited this long is rejected. Its caller has usually given up by then. */
const WAIT_MAX_MS = 30_000;
/** The interval at which a request is repeated regardless. */
const PROBE_MS = 300_000;

interface Request {
  readonly method: string;
  readonly name: string;
  readonly madeAt: number;
}

export class StalledRequests {
  readonly #env: EngineEnv;
  readonly #stalledMax: number;
  /** Oldest first. */
  readonly #inFlight = new Set<Request>();
  /** Those in flight that have waited. They count as stalled, or all would be sent as soon as one request has ended. */
  readonly #resumed = new Set<Request>();
  /** Each with the function that sends it. */
  readonly #waiting = new Map<Request, () => void>();

  constructor(env: EngineEnv, connectionsMax: number) {
    this.#env = env;
    this.#stalledMax = Math.max(2, Math.floor(connectionsMax / 2));
  }

  send<T>(method: string, subject: unknown, send: () => Promise<T>): Promise<T> {
    const name = typeof subject === 'function' ? undefined : nameOfSubject(subject);
    // A request whose first argument is a transaction uses the application's own connection.
    if (name === undefined) return send();
    // Renewals end with their lease, and delaying one would lose it.
    if (method === 'renew') return send();
    const request: Request = { method, name, madeAt: this.#env.clock.monotonic() };
    if (!this.#mustWait(request, request.madeAt)) return this.#track(request, this.#inFlight, send);
    return new Promise<void>((resolve, reject) => {
      const timer = after(this.#env, WAIT_MAX_MS, () => {
        this.#waiting.delete(request);
        const message = `request for ${name}: not sent, because an earlier one still occupies a connection: a table or row may be locked`;
        reject(new EngineError('timed-out', message, { reason: 'no-response', outcome: 'not-applied' }));
      });
      this.#waiting.set(request, () => {
        timer[Symbol.dispose]();
        resolve();
      });
    }).then(() => this.#track(request, this.#resumed, async () => send()));
  }

  #track<T>(request: Request, among: Set<Request>, send: () => Promise<T>): Promise<T> {
    const response = send();
    const ended = (): void => {
      among.delete(request);
      if (this.#waiting.size > 0) this.#resume();
    };
    among.add(request);
    Promise.resolve(response).then(ended, ended);
    return response;
  }

  #resume(): void {
    const now = this.#env.clock.monotonic();
    for (const [request, send] of this.#waiting) {
      if (this.#mustWait(request, now)) continue;
      this.#waiting.delete(request);
      this.#resumed.add(request);
      send();
    }
  }

  #mustWait({ method, name }: Request, now: number): boolean {
    let [stalled, isRepeat] = [0, false];
    for (const requests of [this.#resumed, this.#inFlight])
      for (const earlier of requests) {
        if (requests === this.#inFlight && now - earlier.madeAt < STALLED_MS) break;
        stalled += 1;
        isRepeat ||= earlier.method === method && earlier.name === name && now - earlier.madeAt < PROBE_MS;
        if (isRepeat && stalled >= this.#stalledMax) return true;
      }
    return false;
  }
}

/**
 * Keeps retries from filling the application's pool. A request that has timed out keeps its connection for as long as
 * the server blocks it, for example behind a locked table, and each retry would block another.
 *
 * A retry is also the only way past a dead connection. So a request waits here only while stalled requests hold half of
 * the pool and one of them is like it, and even then one is let through now and then.
 */
import { after } from '@quorate/env/async';
import { promiseOf } from '../async/promise-of.ts';
import type { EngineEnv } from '../async/time.ts';
import { EngineError } from '../errors/engine-error.ts';
import { nameOfSubject } from '../intercept.ts';

/** A request without a response for this long is stalled. */
const STALLED_MS = 1000;
/** A request that has waited this long is rejected. Its caller has usually given up by then. */
const WAIT_MAX_MS = 30_000;
/** The interval at which a request is repeated regardless. */
const PROBE_MS = 300_000;

/** A request that is counted until `leave`. */
export interface Request {
  readonly method: string;
  readonly name: string;
  readonly madeAt: number;
  /** Set if the request must wait. Resolves when it may be sent. */
  unblocked: Promise<void> | undefined;
}

const kindOf = ({ method, name }: Request): string => `${method} ${name}`;

/** A request for several entries is named after its first. `due` is exempt, because all idle features share it. */
function nameOf(method: string, subject: unknown): string | undefined {
  if (!Array.isArray(subject)) return typeof subject === 'function' ? undefined : nameOfSubject(subject);
  return method === 'due' ? undefined : (nameOfSubject(subject[0]) ?? subject[0]?.key);
}

export class StalledRequests {
  readonly #env: EngineEnv;
  readonly #stalledMax: number;
  /** The requests in flight that were not stalled when last looked at, oldest first. */
  readonly #recent = new Set<Request>();
  /**
   * The others, by kind. One that has waited counts as stalled, or all would be sent as soon as one request has ended.
   */
  readonly #stalled = new Map<string, Set<Request>>();
  #stalledCount = 0;
  /** By kind, each with the function that sends it. */
  readonly #waiting = new Map<string, Map<Request, () => void>>();

  constructor(env: EngineEnv, connectionsMax: number) {
    this.#env = env;
    this.#stalledMax = Math.max(2, Math.floor(connectionsMax / 2));
  }

  send<T>(method: string, subject: unknown, send: () => Promise<T>): Promise<T> {
    const request = this.enter(method, subject);
    if (request === undefined) return send();
    const response = request.unblocked?.then(send) ?? promiseOf(send);
    const leave = (): void => this.leave(request);
    response.then(leave, leave);
    return response;
  }

  /** For a caller that sends the request itself. Returns undefined if the request is exempt. */
  enter(method: string, subject: unknown): Request | undefined {
    const name = nameOf(method, subject);
    // A request whose first argument is a transaction uses the application's own connection.
    if (name === undefined) return undefined;
    // Renewals end with their lease, and delaying one would lose it.
    if (method === 'renew') return undefined;
    const request: Request = { method, name, madeAt: this.#env.clock.monotonic(), unblocked: undefined };
    if (this.#mustWait(request, request.madeAt)) request.unblocked = this.#wait(request);
    else this.#recent.add(request);
    return request;
  }

  /** Call this when the request has settled, or `unblocked` has rejected. */
  leave(request: Request): void {
    if (!this.#recent.delete(request)) this.#removeStalled(request);
    if (this.#waiting.size > 0) this.#resume(kindOf(request));
  }

  #wait(request: Request): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      const timer = after(this.#env, WAIT_MAX_MS, () => {
        this.#stopWaiting(request);
        const message = `request for ${request.name}: not sent, because an earlier one still occupies a connection: a table or row may be locked`;
        reject(new EngineError('timed-out', message, { reason: 'no-response', outcome: 'not-applied' }));
      });
      const resume = (): void => {
        timer[Symbol.dispose]();
        resolve();
      };
      this.#waiting.getOrInsertComputed(kindOf(request), () => new Map()).set(request, resume);
    });
  }

  #addStalled(request: Request): void {
    this.#stalled.getOrInsertComputed(kindOf(request), () => new Set()).add(request);
    this.#stalledCount++;
  }

  #removeStalled(request: Request): void {
    const alike = this.#stalled.get(kindOf(request));
    if (alike?.delete(request) !== true) return;
    if (alike.size === 0) this.#stalled.delete(kindOf(request));
    this.#stalledCount--;
  }

  #stopWaiting(request: Request): void {
    const alike = this.#waiting.get(kindOf(request))!;
    alike.delete(request);
    if (alike.size === 0) this.#waiting.delete(kindOf(request));
  }

  /** A response can let through requests of its own kind, and those of any kind while the pool has room. */
  #resume(ended: string): void {
    const now = this.#env.clock.monotonic();
    this.#resumeKind(ended, now);
    for (const kind of this.#waiting.keys()) {
      if (this.#stalledCount >= this.#stalledMax) return;
      this.#resumeKind(kind, now);
    }
  }

  #resumeKind(kind: string, now: number): void {
    for (const [request, send] of this.#waiting.get(kind) ?? []) {
      if (this.#mustWait(request, now)) return;
      this.#stopWaiting(request);
      this.#addStalled(request);
      send();
    }
  }

  #mustWait(candidate: Request, now: number): boolean {
    for (const request of this.#recent) {
      if (now - request.madeAt < STALLED_MS) break;
      this.#recent.delete(request);
      this.#addStalled(request);
    }
    if (this.#stalledCount < this.#stalledMax) return false;
    for (const { madeAt } of this.#stalled.get(kindOf(candidate)) ?? []) if (now - madeAt < PROBE_MS) return true;
    return false;
  }
}

/**
 * Keeps retries from filling the application's pool. A request that has timed out keeps its connection for as long as
 * the server blocks it, for example behind a locked table, and each retry would block another.
 *
 * A retry is also the only way past a dead connection. So retries are refused only while stalled requests hold half of
 * the pool, and even then one is let through now and then.
 */
import type { EngineEnv } from '../async/time.ts';
import { EngineError } from '../errors/engine-error.ts';
import { nameOfSubject } from '../intercept.ts';

/** A request without a response for this long is stalled. */
const STALLED_MS = 2000;
/** The interval at which a request is repeated regardless. */
const PROBE_MS = 300_000;
/** These end with their lease, and refusing one would lose it or block others. */
const NEVER_REFUSED: readonly string[] = ['renew', 'release'];

interface Request {
  readonly method: string;
  readonly name: string;
  readonly sentAt: number;
}

export class StalledRequests {
  readonly #env: EngineEnv;
  readonly #stalledMax: number;
  /** Oldest first. */
  readonly #inFlight = new Set<Request>();

  constructor(env: EngineEnv, connectionsMax: number) {
    this.#env = env;
    this.#stalledMax = Math.max(2, Math.floor(connectionsMax / 2));
  }

  /** Sends a request, unless it repeats a stalled one while too many are stalled. */
  send<T>(method: string, subject: unknown, send: () => Promise<T>): Promise<T> {
    const name = typeof subject === 'function' ? undefined : nameOfSubject(subject);
    // A request whose first argument is a transaction uses the application's own connection.
    if (name === undefined || NEVER_REFUSED.includes(method)) return send();
    const request: Request = { method, name, sentAt: this.#env.clock.monotonic() };
    if (this.#mustRefuse(request)) {
      const message = `request for ${name}: not sent, because an earlier one still occupies a connection: a table or row may be locked`;
      return Promise.reject(new EngineError('timed-out', message, { outcome: 'not-applied' }));
    }
    const response = send();
    const remove = (): void => void this.#inFlight.delete(request);
    this.#inFlight.add(request);
    Promise.resolve(response).then(remove, remove);
    return response;
  }

  #mustRefuse({ method, name, sentAt: now }: Request): boolean {
    let [stalled, isRepeat] = [0, false];
    for (const earlier of this.#inFlight) {
      if (now - earlier.sentAt < STALLED_MS) break;
      stalled += 1;
      isRepeat ||= earlier.method === method && earlier.name === name && now - earlier.sentAt < PROBE_MS;
      if (isRepeat && stalled >= this.#stalledMax) return true;
    }
    return false;
  }
}

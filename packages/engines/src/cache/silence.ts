/** A client keeps all that it is given while its server is silent, and sends that afterwards, ahead of the application's own work. */
import type { Leases } from '../ports.ts';

const UNANSWERED_MAX = 64;
const PROBE_MS = 2000;

const known = new WeakMap<Leases, Silence>();

/** Not a `CircuitBreaker`: an answer that comes too late for its caller ends it too. */
export class Silence {
  #unanswered = 0;
  #askedAt = 0;

  /** The same for all caches. */
  static of(leases: Leases): Silence {
    if (!known.has(leases)) known.set(leases, new Silence());
    return known.get(leases)!;
  }

  /** Whether to ask. Now and then in any case: what is unanswered may be on connections that have died. */
  admits(now: number): boolean {
    if (this.#unanswered >= UNANSWERED_MAX && now - this.#askedAt < PROBE_MS) return false;
    this.#askedAt = now;
    return true;
  }

  missed(): void {
    this.#unanswered += 1;
  }

  readonly answered = (): void => {
    this.#unanswered = 0;
  };
}

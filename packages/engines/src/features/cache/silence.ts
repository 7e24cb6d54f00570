/** A client keeps all that it is given while its server is silent, and sends that afterwards, ahead of the application's own work. */

import type { LeaseStore } from '../../ports/backend.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

const UNANSWERED_MAX = 64;

const known = new WeakMap<LeaseStore, Silence>();

/** After many questions without an answer, one is asked at a time. Not a `CircuitBreaker`, which would send the others away though that one succeeds. */
export class Silence {
  #unanswered = 0;
  #probe: Promise<void> | undefined;

  /** The same for all caches. */
  static of(leases: LeaseStore): Silence {
    if (!known.has(leases)) known.set(leases, new Silence());
    return known.get(leases)!;
  }

  get #lasts(): boolean {
    return this.#unanswered >= UNANSWERED_MAX;
  }

  async ask<T>(name: string, question: () => Promise<T>): Promise<T> {
    if (this.#lasts && this.#probe !== undefined) {
      await this.#probe;
      const message = `${name}: request not sent, because the server is not responding or the client has no free connection`;
      if (this.#lasts) throw new EngineError('timed-out', message, { outcome: 'not-applied' });
    }
    const count = (end: unknown): void => {
      this.#unanswered = end instanceof EngineError && end.code === 'timed-out' ? this.#unanswered + 1 : 0;
      if (this.#probe === counted) this.#probe = undefined;
    };
    const answer = question();
    const counted = answer.then(count, count);
    if (this.#lasts) this.#probe = counted;
    return answer;
  }
}

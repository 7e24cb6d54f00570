/**
 * Limits how long a SQL client waits for a response. Otherwise the connections to a lost server would fill its pool.
 */
import type { Coordinator } from '../coordinator.ts';
import { OpenError } from './url.ts';

const DEFAULT_MS = 30_000;

export class QueryTimeout {
  readonly #ms: number;
  #preparing = 0;

  /** @param given In milliseconds. 0 turns the limit off. */
  constructor(given: string | number = DEFAULT_MS) {
    this.#ms = Number(given);
    if (!(this.#ms >= 0 && this.#ms < 2 ** 31))
      throw new OpenError('the backend URL: query_timeout must be a number of milliseconds, or 0 for no limit');
  }

  /** The limit for a statement that starts now, or 0 for none. */
  get ms(): number {
    return this.#preparing > 0 ? 0 : this.#ms;
  }

  /** Lifts the limit during `prepare()`, because the upgrade of a large table can take any time. */
  exemptPrepare<Shared extends Coordinator<unknown>>(shared: Shared): Shared {
    const prepare = shared.prepare.bind(shared);
    shared.prepare = () => {
      this.#preparing++;
      return prepare().finally(() => this.#preparing--);
    };
    return shared;
  }
}

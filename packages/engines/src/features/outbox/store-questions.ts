import type { Instant } from '@quorate/patterns/base';
import { type EngineEnv, withTimeout } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

export const STORE_TIMEOUT_MS = 10_000;
/** More than one question's time. */
const LASTING_MS = 15_000;

/** Gives a relay's questions their time, and warns when they keep failing: while its lease is renewed, the engine does not count as unavailable. */
export class StoreQuestions {
  readonly #env: EngineEnv;
  readonly #outbox: string;
  readonly #ending: AbortSignal;
  /** For each kind of question: others may be answered meanwhile. */
  readonly #failingSince = new Map<string, Instant>();
  #isTold = false;

  constructor(env: EngineEnv, outbox: string, ending: AbortSignal) {
    this.#env = env;
    this.#outbox = outbox;
    this.#ending = ending;
  }

  async ask<T>(what: string, call: () => Promise<T>): Promise<T> {
    const since = this.#failingSince.get(what) ?? this.#env.clock.monotonic();
    try {
      const answer = await withTimeout(this.#env, STORE_TIMEOUT_MS, `${what} outbox ${this.#outbox}`, call);
      this.#failingSince.delete(what);
      if (this.#failingSince.size === 0) this.#isTold = false;
      return answer;
    } catch (error) {
      if (error instanceof EngineError && error.retryable) this.#failed(what, since, error);
      throw error;
    }
  }

  #failed(what: string, since: Instant, { message }: EngineError): void {
    this.#failingSince.set(what, since);
    if (this.#isTold || this.#ending.aborted || this.#env.clock.monotonic() - since < LASTING_MS) return;
    this.#isTold = true;
    const advice =
      'The table or a row may be locked, or a message may be too large for the connection; the relay keeps retrying';
    globalThis.process?.emitWarning?.(`outbox ${this.#outbox} is stalled: ${message}. ${advice}`, {
      code: 'QUORATE_OUTBOX',
    });
  }
}

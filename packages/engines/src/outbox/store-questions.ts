import type { Instant } from '@quorate/patterns/base';
import { EngineError } from '../engine-error.ts';
import { type EngineEnv, limited } from '../world.ts';

export const STORE_TIMEOUT_MS = 10_000;
/** More than one question's time. */
const SILENCE_MS = 15_000;

/** Gives a relay's questions their time, and warns when they keep running out of it: while its lease is renewed, the engine does not count as unavailable. */
export class StoreQuestions {
  readonly #env: EngineEnv;
  readonly #outbox: string;
  readonly #ending: AbortSignal;
  /** For each kind of question: others may be answered meanwhile. */
  readonly #silentSince = new Map<string, Instant>();
  #isTold = false;

  constructor(env: EngineEnv, outbox: string, ending: AbortSignal) {
    this.#env = env;
    this.#outbox = outbox;
    this.#ending = ending;
  }

  async ask<T>(what: string, call: () => Promise<T>): Promise<T> {
    const since = this.#silentSince.get(what) ?? this.#env.clock.monotonic();
    try {
      const answer = await limited(this.#env, STORE_TIMEOUT_MS, `${what} outbox ${this.#outbox}`, call);
      this.#silentSince.delete(what);
      if (this.#silentSince.size === 0) this.#isTold = false;
      return answer;
    } catch (error) {
      if (error instanceof EngineError && error.code === 'timed-out') this.#timedOut(what, since, error);
      throw error;
    }
  }

  #timedOut(what: string, since: Instant, { message }: EngineError): void {
    this.#silentSince.set(what, since);
    if (this.#isTold || this.#ending.aborted || this.#env.clock.monotonic() - since < SILENCE_MS) return;
    this.#isTold = true;
    const advice = 'The table or a row may be locked, or a message too large for the link; the relay goes on trying';
    globalThis.process?.emitWarning?.(`${message}. ${advice}`, { code: 'QUORATE_OUTBOX' });
  }
}

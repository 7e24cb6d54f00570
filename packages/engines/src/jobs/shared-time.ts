import type { Instant } from '@quorate/patterns/base';
import type { EngineEnv } from '../world.ts';

/** A question that is older may be on a connection that has died. */
const JOINED_MS = 20;

/** Jobs that are due together ask for the engine's time once. */
export class SharedTime {
  #open: { readonly at: Instant; readonly answer: Promise<number> } | undefined;

  ask({ clock }: EngineEnv, question: () => Promise<number>): Promise<number> {
    const at = clock.monotonic();
    if (this.#open !== undefined && at - this.#open.at < JOINED_MS) return this.#open.answer;
    const answer: Promise<number> = question().finally(() => {
      if (this.#open?.answer === answer) this.#open = undefined;
    });
    this.#open = { at, answer };
    return answer;
  }
}

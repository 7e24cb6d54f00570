import type { Instant } from '@quorate/patterns/base';
import type { Backend } from '../ports/backend.ts';
import { type EngineEnv, limited } from './async/time.ts';

/** Clocks of machines drift apart by some milliseconds in that time. */
const AGAIN_MS = 60_000;
const ANSWER_MS = 2000;

/** The time that all instances have in common: the engine's, asked for now and then. Where it has none, each goes by its own. */
export class EngineClock {
  readonly #env: EngineEnv;
  readonly #engine: Pick<Backend<unknown>, 'now'>;
  #known: { readonly wall: number; readonly at: Instant } | undefined;
  #asking: Promise<void> | undefined;

  constructor(env: EngineEnv, engine: Pick<Backend<unknown>, 'now'>) {
    this.#env = env;
    this.#engine = engine;
  }

  /** Milliseconds since 1970. */
  now(): number {
    const { clock } = this.#env;
    return this.#known === undefined ? clock.wall() : this.#known.wall + (clock.monotonic() - this.#known.at);
  }

  /** Asks, if that was long ago. Never rejects: without an answer, what was known before goes on. */
  async look(): Promise<void> {
    const isKnown = this.#known !== undefined && this.#env.clock.monotonic() - this.#known.at < AGAIN_MS;
    if (this.#engine.now === undefined || isKnown) return;
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    await this.#asking;
  }

  async #ask(): Promise<void> {
    const { clock } = this.#env;
    const engine = this.#engine;
    const asked = clock.monotonic();
    try {
      const wall = await limited(this.#env, ANSWER_MS, 'reading the server time', () => engine.now!());
      // It was that late somewhere on the way, which says little when the process has stood still.
      const at = clock.monotonic();
      if (at - asked <= ANSWER_MS) this.#known = { wall: wall + (at - asked) / 2, at };
    } catch {}
  }
}

/**
 * A period in which a process starts no background work but suspects. It first waits for the running work to end. It
 * holds other work back for at most one fixed limit, however long the suspects or the running work take.
 */
import { after } from '@quorate/env/async';
import type { Instant } from '@quorate/patterns/base';
import type { EngineEnv } from '../async/time.ts';

/** The share of the limit for which a suspect waits for running work. It then starts beside that work. */
const WAIT_SHARE = 1 / 3;

export class Isolation implements Disposable {
  /** Whether a suspect may start. */
  isReady = false;
  /** Whether all other work has ended, and none has started since. */
  isAlone = false;
  /** If the isolation lapses, other work starts only when this has resolved. It must not reject. */
  beforeLapse: (() => Promise<void>) | undefined;
  readonly #env: EngineEnv;
  readonly #limitMs: number;
  readonly #onReady: () => void;
  readonly #onLapse: () => void;
  readonly #timers: Disposable[];
  #heldBackSince: Instant | undefined;
  #isLapsing = false;
  #hasEnded = false;

  constructor(env: EngineEnv, limitMs: number, onReady: () => void, onLapse: () => void) {
    this.#env = env;
    this.#limitMs = limitMs;
    this.#onReady = onReady;
    this.#onLapse = onLapse;
    this.#timers = [after(env, WAIT_SHARE * limitMs, () => this.#begin())];
  }

  /** For how long other work has been waiting. */
  get heldBackMs(): number {
    return this.#heldBackSince === undefined ? 0 : this.#env.clock.monotonic() - this.#heldBackSince;
  }

  /** Reports that no other work is running. */
  becameQuiet(): void {
    this.isAlone = !this.#isLapsing;
    this.#begin();
  }

  /** Reports that other work is waiting. Until then, the isolation harms nothing and has no limit. */
  holdBack(): void {
    if (this.#heldBackSince !== undefined) return;
    this.#heldBackSince = this.#env.clock.monotonic();
    this.#timers.push(after(this.#env, this.#limitMs, () => void this.lapse()));
  }

  /** Ends the isolation while its suspect is still running. */
  async lapse(): Promise<void> {
    this.#isLapsing = true;
    this.isAlone = false;
    await this.beforeLapse?.();
    if (!this.#hasEnded) this.#onLapse();
  }

  [Symbol.dispose](): void {
    this.#hasEnded = true;
    this.isAlone = false;
    this.isReady = true;
    for (const timer of this.#timers) timer[Symbol.dispose]();
  }

  #begin(): void {
    if (this.isReady) return;
    this.isReady = true;
    this.#onReady();
  }
}

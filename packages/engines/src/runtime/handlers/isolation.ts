/**
 * A period in which a process starts no background work but a suspect. It first waits for the running work to end. Both
 * that wait and the delay of other work are limited, because one piece of work may be waiting for another.
 */
import { Instant } from '@quorate/patterns/base';
import type { EngineEnv } from '../async/time.ts';

/** Each of the two limits. They are four times as long in each further round. */
const LIMIT_MS = 30_000;

export class Isolation implements Disposable {
  /** Whether `ready` has resolved. */
  isReady = false;
  /** Whether all other work has ended, and none has started since. */
  isAlone = false;
  /** If the isolation lapses, other work starts only when this has resolved. It must not reject. */
  beforeLapse: (() => Promise<void>) | undefined;
  readonly #env: EngineEnv;
  readonly #limitMs: number;
  readonly #onLapse: () => void;
  readonly #ready = Promise.withResolvers<void>();
  #timer: Disposable | undefined;
  #holdsBack = false;
  #hasEnded = false;

  constructor(env: EngineEnv, round: number, onLapse: () => void) {
    this.#env = env;
    this.#limitMs = LIMIT_MS * 4 ** round;
    this.#onLapse = onLapse;
    this.#afterLimit(() => this.#begin());
  }

  /** Resolves when the suspect may start. */
  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** Reports that no other work is running. */
  becameQuiet(): void {
    this.isAlone = true;
    this.#begin();
  }

  /** Reports that other work is waiting. Until then, the isolation harms nothing and has no limit. */
  holdBack(): void {
    if (this.#holdsBack) return;
    this.#holdsBack = true;
    if (this.isReady) this.#afterLimit(() => void this.lapse());
  }

  /** Ends the isolation while its suspect is still running. */
  async lapse(): Promise<void> {
    await this.beforeLapse?.();
    if (!this.#hasEnded) this.#onLapse();
  }

  [Symbol.dispose](): void {
    this.#hasEnded = true;
    this.isAlone = false;
    this.isReady = true;
    this.#timer?.[Symbol.dispose]();
    this.#ready.resolve();
  }

  #begin(): void {
    if (this.isReady) return;
    this.isReady = true;
    this.#timer?.[Symbol.dispose]();
    if (this.#holdsBack) this.#afterLimit(() => void this.lapse());
    this.#ready.resolve();
  }

  #afterLimit(callback: () => void): void {
    const { clock, timers } = this.#env;
    this.#timer = timers.at(Instant.add(clock.monotonic(), this.#limitMs), callback);
  }
}

/**
 * A crash interrupts all work in a process, and all of it resumes together. Healthy work would therefore use up its
 * attempts along with the culprit. Work that was running during two crashes is a suspect, and a process runs one
 * suspect at a time, whatever its feature. The next crash then counts against only that one.
 */

import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { SUSPECT_CRASHES } from '../../ports/queue-store.ts';
import { type EngineEnv, sleepUnlessAborted } from '../async/time.ts';
import { stateOf } from '../process/shared-state.ts';

/**
 * After this time the next suspect starts anyway, because the first may be waiting for it. Each further crash makes it
 * four times as long, up to an hour.
 */
const ALONE_MS = 60_000;
const ALONE_MAX_MS = 3_600_000;
/** The time for a claim in flight to return, and for its worker to give back a suspect that it must not run. */
const CLAIM_MS = 250;

/** The right to run a suspect. Dispose of it when the attempt has ended. */
export interface SuspectTurn extends Disposable {
  /** Start the suspect when this resolves. An earlier crash would also count against others that are still claimed. */
  readonly ready: Promise<void>;
}

export class Suspects {
  readonly #env: EngineEnv;
  readonly #waiting = new Set<() => void>();
  #current: SuspectTurn | undefined;
  #lastClaimAt = Number.NEGATIVE_INFINITY;

  /** All coordinators of a process have the same `env`, and so the same instance. */
  static of(env: EngineEnv): Suspects {
    return stateOf(env, Suspects, () => new Suspects(env));
  }

  private constructor(env: EngineEnv) {
    this.#env = env;
  }

  /** For a feature that learns of a suspect only by claiming it: whether a claim that is sent now may return one. */
  admitsClaim(): boolean {
    if (this.#current === undefined) this.#lastClaimAt = this.#env.clock.monotonic();
    return this.#current === undefined;
  }

  /** Returns undefined if another suspect is running. The caller must then give back its claim immediately. */
  tryEnter(crashes: number): SuspectTurn | undefined {
    if (this.#current !== undefined) return undefined;
    const { clock, timers } = this.#env;
    const end = (): void => {
      if (this.#current !== turn) return;
      timer[Symbol.dispose]();
      this.#current = undefined;
      const [next] = this.#waiting;
      next?.();
    };
    const now = clock.monotonic();
    const aloneMs = Math.min(ALONE_MS * 4 ** Math.max(0, crashes - SUSPECT_CRASHES), ALONE_MAX_MS);
    const timer = timers.at(Instant.add(now, aloneMs), end);
    const claimsMs = this.#lastClaimAt + CLAIM_MS - now;
    const ready = claimsMs > 0 ? sleepUnlessAborted(this.#env, claimsMs) : Promise.resolve();
    const turn: SuspectTurn = { ready, [Symbol.dispose]: end };
    this.#current = turn;
    return turn;
  }

  /**
   * Waits until work with this many crashes may start. Call it before the attempt is recorded, or a crash during the
   * wait would count against it. Resolves with undefined if the work is no suspect, or as soon as a signal aborts.
   */
  async enter(crashes: number, ...signals: readonly AbortSignal[]): Promise<Disposable | undefined> {
    if (crashes < SUSPECT_CRASHES || signals.some(({ aborted }) => aborted)) return undefined;
    const turn = this.tryEnter(crashes) ?? (await this.#wait(crashes, signals));
    await turn?.ready;
    return turn;
  }

  #wait(crashes: number, signals: readonly AbortSignal[]): Promise<SuspectTurn | undefined> {
    return new Promise((resolve) => {
      const leave = (turn?: SuspectTurn): void => {
        this.#waiting.delete(admit);
        for (const signal of signals) offAbort(signal, listener);
        resolve(turn);
      };
      const admit = (): void => leave(this.tryEnter(crashes));
      const listener = { handleEvent: () => leave() };
      this.#waiting.add(admit);
      for (const signal of signals) onAbort(signal, listener);
    });
  }
}

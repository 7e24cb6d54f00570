/**
 * Lets a thousand locks that are wanted together ask some after the others, where questions share a few connections. In the client's queue they would time
 * out, be sent all the same, and keep renewals and their own repetitions waiting. Unlike with a `Pace`, each bears a silence for its own time, and may leave.
 */
import { Instant } from '@quorate/patterns/base';
import type { Leases } from '../ports.ts';
import type { EngineEnv } from '../world.ts';

export interface Ticket {
  /** Resolves with how long the engine has been silent when it is one's turn; or with `timeoutMs`, and it is not. Undefined: it is, at once. */
  readonly turn: Promise<number> | undefined;
  /** Idempotent. */
  leave(): void;
}

const PLACES_MIN = 4;

const admissions = new WeakMap<Leases, Admission>();

export class Admission {
  readonly #env: EngineEnv;
  readonly #waiting = new Set<() => void>();
  readonly #placesMax: number;
  /** Fewer while questions time out: so many may be more than the engine answers in time. */
  #places: number;
  #taken = 0;
  #answeredAt = Number.NEGATIVE_INFINITY;

  static to(leases: Leases, env: EngineEnv): Admission {
    if (!admissions.has(leases)) admissions.set(leases, new Admission(env, leases.takesMax));
    return admissions.get(leases)!;
  }

  private constructor(env: EngineEnv, places: number = Number.POSITIVE_INFINITY) {
    this.#env = env;
    this.#placesMax = places;
    this.#places = places;
  }

  timedOut(): void {
    this.#places = Math.max(Math.min(PLACES_MIN, this.#placesMax), this.#places / 2);
  }

  answered(): void {
    this.#places = Math.min(this.#placesMax, this.#places + 1 / PLACES_MIN);
    if (this.#waiting.size > 0) this.#answeredAt = this.#env.clock.monotonic();
  }

  enter(timeoutMs: number): Ticket {
    let hasPlace = this.#taken < this.#places && this.#waiting.size === 0;
    let stopWaiting: (() => void) | undefined;
    const leave = (): void => {
      stopWaiting?.();
      if (hasPlace) this.#handOn();
      hasPlace = false;
    };
    if (hasPlace) {
      this.#taken += 1;
      return { turn: undefined, leave };
    }
    const { clock, timers } = this.#env;
    const cameAt = clock.monotonic();
    const heardAt = (): number => Math.max(cameAt, this.#answeredAt);
    const turn = new Promise<number>((resolve) => {
      let timer: Disposable | undefined;
      const end = (silentMs: number): void => {
        this.#waiting.delete(admit);
        timer?.[Symbol.dispose]();
        resolve(silentMs);
      };
      const admit = (): void => {
        hasPlace = true;
        this.#taken += 1;
        end(clock.monotonic() - heardAt());
      };
      const listen = (since: number): void => {
        timer = timers.at(Instant.of(since + timeoutMs), () =>
          heardAt() > since ? listen(heardAt()) : end(timeoutMs),
        );
      };
      stopWaiting = () => end(timeoutMs);
      this.#waiting.add(admit);
      if (timeoutMs !== Number.POSITIVE_INFINITY) listen(cameAt);
    });
    return { turn, leave };
  }

  #handOn(): void {
    this.#taken -= 1;
    for (const admit of this.#waiting) {
      if (this.#taken >= this.#places) return;
      admit();
    }
  }
}

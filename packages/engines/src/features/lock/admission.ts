/**
 * Lets a thousand locks that are wanted or given back together ask some after the others, where questions share a few connections. In the client's queue they would time
 * out, be sent all the same, and keep renewals and their own repetitions waiting. Unlike with a `Pace`, each bears a silence for its own time, and may leave.
 */
import { Instant } from '@quorate/patterns/base';
import type { LeaseStore } from '../../ports/backend.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';

export interface Ticket {
  /** Resolves with how long the engine has been silent when it is one's turn; or with `timeoutMs`, and it is not. Undefined: it is, at once. */
  readonly turn: Promise<number> | undefined;
  /** Idempotent. */
  leave(): void;
}

/** They take turns, so that none waits behind all of another. `handover`: a holder gives back, or a waiter was told that it is free. */
const LANES = ['handover', 'new', 'waiter'] as const;
export type Lane = (typeof LANES)[number];

const PLACES_MIN = 4;

const admissions = new WeakMap<LeaseStore, Admission>();

export class Admission {
  readonly #env: EngineEnv;
  readonly #lanes = LANES.map(() => new Set<() => void>());
  #lane = 0;
  readonly #placesMax: number;
  /** Fewer while questions time out: so many may be more than the engine answers in time. */
  #places: number;
  #taken = 0;
  #answeredAt = Number.NEGATIVE_INFINITY;

  static to(leases: LeaseStore, env: EngineEnv): Admission {
    if (!admissions.has(leases)) admissions.set(leases, new Admission(env, leases.maxConcurrentAcquires));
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
    if (this.#hasWaiters) this.#answeredAt = this.#env.clock.monotonic();
  }

  enter(lane: Lane, timeoutMs: number): Ticket {
    let hasPlace = this.#taken < this.#places && !this.#hasWaiters;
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
    const waiting = this.#lanes[LANES.indexOf(lane)]!;
    const cameAt = clock.monotonic();
    const heardAt = (): number => Math.max(cameAt, this.#answeredAt);
    const turn = new Promise<number>((resolve) => {
      let timer: Disposable | undefined;
      const end = (silentMs: number): void => {
        waiting.delete(admit);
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
      waiting.add(admit);
      if (timeoutMs !== Number.POSITIVE_INFINITY) listen(cameAt);
    });
    return { turn, leave };
  }

  get #hasWaiters(): boolean {
    return this.#lanes.some(({ size }) => size > 0);
  }

  #handOn(): void {
    this.#taken -= 1;
    while (this.#taken < this.#places && this.#hasWaiters) {
      this.#lane = (this.#lane + 1) % LANES.length;
      const [admit] = this.#lanes[this.#lane]!;
      admit?.();
    }
  }
}

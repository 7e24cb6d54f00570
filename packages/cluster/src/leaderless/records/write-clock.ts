/**
 * Timestamps for last-writer-wins conflicts. They come from a hybrid logical clock, so a write is later than everything
 * that its process has read, regardless of clock skew.
 *
 * A timestamp is one number with 256 steps per millisecond. With whole milliseconds, processes that exchange writes
 * faster than that would run ahead of their wall clocks. Earlier builds used plain milliseconds, which sort before all
 * of these.
 */
import type { Env } from '@quorate/env';
import type { CausalType, Dated } from '@quorate/patterns/crdt';
import { HybridClock, type HybridTimestamp } from '@quorate/patterns/time';
import type { Session } from '../sessions/session.ts';
import { type KindName, kinds, type States } from './kinds.ts';

const STEPS_PER_MS = 256;
/** The clock does not advance to a timestamp that is further ahead of the local wall clock than this. */
const AHEAD_MAX_MS = 10_000;
const WARNING_INTERVAL_MS = 60_000;

export class WriteClock {
  readonly #actor: string;
  readonly #wallMs: () => number;
  readonly #log: Env['log'];
  #clock: HybridClock = new HybridClock({ maxOffsetMs: AHEAD_MAX_MS });
  /** Invariant: later than every remote timestamp that was accepted. */
  #time = 0;
  /** Inside `atOneTime`, the time is frozen by the first write. */
  #frozen: 'no' | 'at next write' | 'yes' = 'no';
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  /** `actor` is the prefix of this process's actor ids. */
  constructor(env: Env, actor: string) {
    this.#actor = actor;
    this.#wallMs = () => env.clock.wall();
    this.#log = env.log;
  }

  /**
   * Returns the timestamp for a new write. Local writes may share one, because on the same key the later write causally
   * replaces the earlier.
   */
  ofWrite(session?: Session): number {
    if (session !== undefined) this.#follow(session.time);
    if (this.#frozen !== 'yes') this.#advance();
    if (this.#frozen === 'at next write') this.#frozen = 'yes';
    session?.reach(this.#time);
    return this.#time;
  }

  /** Gives all writes that `write` makes the same timestamp, so that they win or lose together. */
  atOneTime(write: () => void): void {
    const outer = this.#frozen;
    if (outer === 'no') this.#frozen = 'at next write';
    try {
      write();
    } finally {
      if (outer === 'no') this.#frozen = 'no';
    }
  }

  #advance(): void {
    const wallMs = this.#wallMs();
    const aheadMs = this.#time / STEPS_PER_MS - Math.floor(wallMs);
    // The wall clock was far ahead and has been corrected. Reset, or this process would win all conflicts until it
    // catches up.
    const wasWrong = aheadMs > 2 * AHEAD_MAX_MS;
    if (wasWrong) this.#clock = new HybridClock({ maxOffsetMs: AHEAD_MAX_MS });
    if (wasWrong || aheadMs < 0) {
      const ticked = this.#clock.tick(wallMs);
      if (ticked.kind === 'timestamp') this.#time = timeOf(ticked);
    }
  }

  /** Makes later writes of this process and of the session follow every timestamp in a state or change. O(size). */
  saw<K extends KindName>(kind: K, state: States[K], session?: Session): void {
    if (kind !== 'register' && kind !== 'map' && kind !== 'cells') return;
    const { store } = state as States['register'];
    (kinds[kind].crdt as unknown as CausalType<typeof store>).store.forEachDot(store, (dot) => {
      const { atMs } = (dot as unknown as { readonly value: Dated<unknown> }).value;
      session?.reach(atMs);
      if (atMs >= this.#time && !dot.actor.startsWith(this.#actor)) this.#follow(atMs);
    });
  }

  /** Like {@link saw}, for one timestamp of another process. */
  sawTime(time: number): void {
    this.#follow(time);
  }

  #follow(time: number): void {
    if (time < this.#time || !Number.isSafeInteger(time)) return;
    const wallMs = this.#wallMs();
    const remote = {
      kind: 'timestamp',
      wallMs: Math.floor(time / STEPS_PER_MS),
      logical: time % STEPS_PER_MS,
    } as const;
    const received = this.#clock.receive(remote, wallMs);
    if (received.kind === 'timestamp') this.#time = timeOf(received);
    else if (Math.abs(wallMs - this.#warnedAtMs) > WARNING_INTERVAL_MS) {
      this.#warnedAtMs = wallMs;
      this.#log.warn(
        'a value was written by a process whose clock is ahead of this one: it will win over later writes',
        {
          aheadMs: received.aheadMs,
        },
      );
    }
  }
}

function timeOf({ wallMs, logical }: HybridTimestamp): number {
  return wallMs * STEPS_PER_MS + logical;
}

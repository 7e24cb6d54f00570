/**
 * The times by which one of several values that were set at once counts: those of a hybrid clock, so that a write is later than all that its process has read, whatever the wall clocks
 * say. A time is one number, 256 for each millisecond: with whole milliseconds, processes that answer each other faster would run ahead of their clocks.
 *
 * Times of earlier builds are plain milliseconds, and so before all of these.
 */
import type { Env } from '@quorate/env';
import type { CausalType, Dated } from '@quorate/patterns/crdt';
import { HybridClock, type HybridTimestamp } from '@quorate/patterns/time';
import type { Session } from '../sessions/session.ts';
import { type KindName, kinds, type States } from './kinds.ts';

const STEPS_PER_MS = 256;
/** A time that is further ahead of the wall clock here is not followed. */
const AHEAD_MAX_MS = 10_000;
const COMPLAIN_MS = 60_000;

export class WriteClock {
  readonly #actor: string;
  readonly #wallMs: () => number;
  readonly #log: Env['log'];
  #clock: HybridClock = new HybridClock({ maxOffsetMs: AHEAD_MAX_MS });
  /** Invariant: above all that was seen and followed. */
  #time = 0;
  /** Within `atOneTime`: before its first write, and after it. */
  #standing: 'not' | 'soon' | 'now' = 'not';
  #complainedMs = Number.NEGATIVE_INFINITY;

  /** `actor`: how the names begin under which this process writes. */
  constructor(env: Env, actor: string) {
    this.#actor = actor;
    this.#wallMs = () => env.clock.wall();
    this.#log = env.log;
  }

  /** Of a write that is made now. Those of one process may have the same: of one key the later replaces the earlier. */
  ofWrite(session?: Session): number {
    if (session !== undefined) this.#follow(session.time);
    if (this.#standing !== 'now') this.#advance();
    if (this.#standing === 'soon') this.#standing = 'now';
    session?.reach(this.#time);
    return this.#time;
  }

  /** All that `write` writes has one time, so that it wins or loses as a whole. */
  atOneTime(write: () => void): void {
    const outer = this.#standing;
    if (outer === 'not') this.#standing = 'soon';
    try {
      write();
    } finally {
      if (outer === 'not') this.#standing = 'not';
    }
  }

  #advance(): void {
    const wallMs = this.#wallMs();
    const aheadMs = this.#time / STEPS_PER_MS - Math.floor(wallMs);
    // The wall clock was wrong, and has been put right: this process is not to win until that time has come.
    const wasWrong = aheadMs > 2 * AHEAD_MAX_MS;
    if (wasWrong) this.#clock = new HybridClock({ maxOffsetMs: AHEAD_MAX_MS });
    if (wasWrong || aheadMs < 0) {
      const ticked = this.#clock.tick(wallMs);
      if (ticked.kind === 'timestamp') this.#time = timeOf(ticked);
    }
  }

  /** What is written from now on, here or by that session, is later than all of this state or change. O(what it holds). */
  saw<K extends KindName>(kind: K, state: States[K], session?: Session): void {
    if (kind !== 'register' && kind !== 'map' && kind !== 'cells') return;
    const { store } = state as States['register'];
    (kinds[kind].crdt as unknown as CausalType<typeof store>).store.forEachDot(store, (dot) => {
      const { atMs } = (dot as unknown as { readonly value: Dated<unknown> }).value;
      session?.reach(atMs);
      if (atMs >= this.#time && !dot.actor.startsWith(this.#actor)) this.#follow(atMs);
    });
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
    else if (Math.abs(wallMs - this.#complainedMs) > COMPLAIN_MS) {
      this.#complainedMs = wallMs;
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

import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { TimingWheel, WheelTimer } from '@quorate/patterns/leases';
import type { Keyspace } from '../data/keyspace.ts';

const LOOK_MS = 1000;
/** At one look, which others wait for. */
const KEYS_AT_ONCE = 1000;
/** When there are more. */
const AGAIN_MS = 20;

class Ending extends WheelTimer {
  readonly key: string;
  /** A write to a new value may have overtaken the one that took the old end away: that gets its time to come. */
  changedMs = 0;

  constructor(key: string) {
    super();
    this.key = key;
  }
}

/** Takes away what has expired. Nobody sees it any more; this gives its memory back. Every node does it, and they do not disturb each other. */
export class Expiry implements Disposable {
  /** When the keys that were there before are known. */
  readonly reviewed: Promise<void>;
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #keyspace: Keyspace;
  readonly #listening: Disposable;
  /** Of keys that expire, by the wall clock. */
  readonly #endings: Map<string, Ending> = new Map();
  readonly #wheel: TimingWheel<Ending>;
  readonly #heardUntilMs: () => number;
  /** Have expired, and when, or have last changed; they are still to be taken away. */
  readonly #ended: Map<string, number> = new Map();
  #timer: Disposable;

  /** `heardUntilMs`: another node may have put off what has expired here since then. */
  constructor(
    env: Pick<Env, 'clock' | 'timers'>,
    keyspace: Keyspace,
    heardUntilMs: () => number = () => keyspace.nowMs,
  ) {
    this.#heardUntilMs = heardUntilMs;
    this.#env = env;
    this.#keyspace = keyspace;
    this.#wheel = new TimingWheel(Instant.of(keyspace.nowMs));
    this.#listening = keyspace.onChange((key, { expiresAt }) => {
      this.#note(key, expiresAt);
      const ending = this.#endings.get(key);
      if (ending !== undefined) ending.changedMs = keyspace.nowMs;
    });
    const rest = (): Promise<void> =>
      new Promise((resolve) => env.timers.at(Instant.add(env.clock.monotonic(), 1), resolve));
    this.reviewed = keyspace.review((key, { expiresAt }) => this.#note(key, expiresAt), rest);
    heardUntilMs();
    this.#timer = this.#lookIn(LOOK_MS);
  }

  /** How many keys will go by themselves. */
  get size(): number {
    return this.#endings.size;
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#listening[Symbol.dispose]();
  }

  #note(key: string, expiresAt: number | undefined): void {
    this.#ended.delete(key);
    const known = this.#endings.get(key);
    if (known?.dueAt === expiresAt) return;
    if (known !== undefined) this.#wheel.stop(known);
    // What is no time can only come from a process that has made a mistake.
    if (expiresAt === undefined || Number.isNaN(expiresAt)) return void this.#endings.delete(key);
    const ending = known ?? new Ending(key);
    this.#endings.set(key, ending);
    this.#wheel.start(ending, Instant.of(expiresAt));
  }

  #lookIn(ms: number): Disposable {
    const { clock, timers } = this.#env;
    return timers.at(Instant.add(clock.monotonic(), ms), () => {
      this.#timer = this.#lookIn(this.#look() ? AGAIN_MS : LOOK_MS);
    });
  }

  /** Whether there may be more. */
  #look(): boolean {
    const now = Instant.of(this.#keyspace.nowMs);
    const early: Ending[] = [];
    let left = KEYS_AT_ONCE;
    for (let due = this.#next(left, now); due !== undefined; due = this.#next(left, now)) {
      left -= 1;
      if (due.dueAt > now) early.push(due);
      else {
        this.#endings.delete(due.key);
        this.#ended.set(due.key, Math.max(due.dueAt, Math.min(due.changedMs, now)));
        this.#keyspace.markExpired(due.key);
      }
    }
    // The clock was set back since they were due.
    for (const ending of early) this.#wheel.start(ending, Instant.of(ending.dueAt));
    const hasMore = this.#takeAway(this.#heardUntilMs());
    return left === 0 || hasMore;
  }

  /** Whether there are more. */
  #takeAway(untilMs: number): boolean {
    let left = KEYS_AT_ONCE;
    for (const [key, endedMs] of this.#ended) {
      if (endedMs > untilMs) return false;
      if (left-- === 0) return true;
      this.#ended.delete(key);
      // An edit begins with what has not expired. Whoever cannot be reached hears of it later.
      this.#keyspace.edit(key, () => {}).catch(() => {});
    }
    return false;
  }

  #next(left: number, now: Instant): Ending | undefined {
    return left === 0 ? undefined : this.#wheel.takeDue(now);
  }
}

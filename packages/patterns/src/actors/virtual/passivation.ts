/**
 * Selects actors to deactivate: those idle for `idleMs`, or the longest idle when the host is full. Busy actors are
 * never selected. Orleans calls this activation collection, Dapr an idle timeout, and Pekko passivation.
 *
 * Actors become idle in time order, so the map's insertion order is also deadline order. Pure; all operations are O(1).
 */
import { FirstIn } from '../../base/first-in.ts';
import { assert, Instant } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';

export interface PassivationOptions {
  /** Idle time before deactivation. With Infinity, actors are deactivated only by eviction. */
  readonly idleMs: number;
}

/** Selects idle actors for deactivation. */
export class Passivation {
  readonly #idleMs: number;
  /** When each actor became idle, earliest first. */
  readonly #idleSince = new Map<string, Instant>();
  readonly #first: FirstIn<string, Instant> = new FirstIn(this.#idleSince);

  constructor(options: PassivationOptions) {
    this.#idleMs = options.idleMs;
    assert(this.#idleMs > 0, `idleMs must be > 0, not ${options.idleMs}`);
  }

  /** Number of idle actors. */
  get size(): number {
    return this.#idleSince.size;
  }

  get deadline(): Instant | undefined {
    if (this.#idleMs === Number.POSITIVE_INFINITY) return undefined;
    const first = this.#first.entry;
    return first && Instant.add(first[1], this.#idleMs);
  }

  /** Marks the actor as idle. `now` must not decrease. */
  idle(actor: string, now: Instant): void {
    expectTime(now);
    this.#idleSince.delete(actor);
    this.#idleSince.set(actor, now);
  }

  /** Stops tracking an actor that is busy or has been removed. */
  busy(actor: string): void {
    this.#idleSince.delete(actor);
  }

  /** Removes and returns an actor that has been idle for `idleMs`, if any. */
  takeDue(now: Instant): string | undefined {
    expectTime(now);
    const first = this.#first.entry;
    return first === undefined || now < first[1] + this.#idleMs ? undefined : this.takeOldest();
  }

  /** Removes and returns the least recently used idle actor, regardless of `idleMs`. */
  takeOldest(): string | undefined {
    return this.#first.take()?.[0];
  }
}

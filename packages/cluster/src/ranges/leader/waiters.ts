import type { Clock } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

interface Waiter<K> {
  readonly keys: readonly K[];
  readonly resolve: (wasWoken: boolean) => void;
}

/**
 * Requests that wait for something to happen to a key. Their timeouts are checked by `expire`, so they need no timer.
 */
export class Waiters<K> {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #byKey = new Map<K, Set<Waiter<K>>>();
  /** In order of their deadlines. The requests that the node admits bound their number. */
  readonly #deadlines = new Map<Waiter<K>, Instant>();

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** Resolves with true when one of the keys is woken, and with false after the timeout. */
  wait(keys: readonly K[]): Promise<boolean> {
    return new Promise((resolve) => {
      const waiter = { keys, resolve };
      this.#deadlines.set(waiter, Instant.add(this.#clock.monotonic(), this.#timeoutMs));
      for (const key of keys) this.#byKey.set(key, (this.#byKey.get(key) ?? new Set<Waiter<K>>()).add(waiter));
    });
  }

  get isEmpty(): boolean {
    return this.#deadlines.size === 0;
  }

  wake(key: K): void {
    if (this.#byKey.size > 0) for (const waiter of this.#byKey.get(key) ?? []) this.#end(waiter, true);
  }

  expire(): void {
    const now = this.#clock.monotonic();
    for (const [waiter, deadline] of this.#deadlines) {
      if (deadline > now) return;
      this.#end(waiter, false);
    }
  }

  expireAll(): void {
    for (const waiter of this.#deadlines.keys()) this.#end(waiter, false);
  }

  #end(waiter: Waiter<K>, wasWoken: boolean): void {
    this.#deadlines.delete(waiter);
    for (const key of waiter.keys) {
      const waiters = this.#byKey.get(key);
      if (waiters?.delete(waiter) === true && waiters.size === 0) this.#byKey.delete(key);
    }
    waiter.resolve(wasWoken);
  }
}

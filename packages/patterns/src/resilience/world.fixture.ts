import { Instant } from '../base/index.ts';
import type { EventChannel, ResilienceEvent } from './events.ts';
import type { Time } from './world.ts';

interface Armed {
  readonly at: number;
  readonly fn: () => void;
}

/** A manually advanced clock with timers. */
export class FakeTime implements Time {
  #now = 0;
  #armed: Armed[] = [];
  /** Number of timers created. */
  armings = 0;

  readonly clock: Time['clock'] = { monotonic: () => Instant.of(this.#now) };
  readonly timers: Time['timers'] = {
    at: (at, fn) => {
      const armed = { at, fn };
      this.armings += 1;
      this.#armed.push(armed);
      return {
        [Symbol.dispose]: () => {
          this.#armed = this.#armed.filter((one) => one !== armed);
        },
      };
    },
  };

  get now(): Instant {
    return Instant.of(this.#now);
  }

  get pending(): number {
    return this.#armed.length;
  }

  /** Advances the clock without firing timers, as if the event loop were blocked. */
  block(ms: number): void {
    this.#now += ms;
  }

  /** Advances the clock, firing due timers in order and flushing microtasks after each. */
  async advance(ms: number): Promise<void> {
    const end = this.#now + ms;
    await settle();
    for (;;) {
      const next = this.#armed.filter(({ at }) => at <= end).sort((a, b) => a.at - b.at)[0];
      if (next === undefined) break;
      this.#armed = this.#armed.filter((one) => one !== next);
      this.#now = Math.max(this.#now, next.at);
      next.fn();
      await settle();
    }
    this.#now = end;
  }

  /** Moves the clock and fires the timers that are due, without running any microtask. */
  advanceSync(ms: number): void {
    this.#now += ms;
    const due = this.#armed.filter(({ at }) => at <= this.#now).sort((a, b) => a.at - b.at);
    this.#armed = this.#armed.filter((one) => !due.includes(one));
    for (const { fn } of due) fn();
  }
}

/** Flushes pending microtasks. */
export async function settle(): Promise<void> {
  for (let i = 0; i < 30; i++) await Promise.resolve();
}

/** An operation that is settled manually. */
export class Deferred<T> {
  readonly promise: Promise<T>;
  resolve!: (value: T) => void;
  reject!: (error: unknown) => void;

  constructor() {
    this.promise = new Promise<T>((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }
}

/** Exposes a promise's state as a value, which is `pending` until it settles. */
export function outcomeOf<T>(promise: Promise<T>): { value?: T; error?: unknown; state: 'pending' | 'ok' | 'failed' } {
  const outcome: { value?: T; error?: unknown; state: 'pending' | 'ok' | 'failed' } = { state: 'pending' };
  promise.then(
    (value) => Object.assign(outcome, { value, state: 'ok' }),
    (error) => Object.assign(outcome, { error, state: 'failed' }),
  );
  return outcome;
}

export class Recorded implements EventChannel {
  readonly hasSubscribers: boolean = true;
  readonly events: ResilienceEvent[] = [];

  publish(event: ResilienceEvent): void {
    this.events.push(event);
  }
}

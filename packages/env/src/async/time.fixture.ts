import { Instant } from '@quorate/patterns/base';
import type { TimeEnv } from './time.ts';

/** A clock that moves only in `advance`. */
export class ManualTime implements TimeEnv {
  now = 0;
  readonly pending: Set<{ readonly at: number; readonly callback: () => void }> = new Set();
  readonly clock: TimeEnv['clock'] = { monotonic: () => Instant.of(this.now) };
  readonly timers: TimeEnv['timers'] = {
    at: (at, callback) => {
      const timer = { at, callback };
      this.pending.add(timer);
      return { [Symbol.dispose]: () => void this.pending.delete(timer) };
    },
  };

  /** Fires the timers that fall due, in order, and lets promises settle around each. */
  async advance(ms: number): Promise<void> {
    const end = this.now + ms;
    for (;;) {
      for (let step = 0; step < 50; step++) await undefined;
      const [next] = [...this.pending].sort((a, b) => a.at - b.at);
      if (next === undefined || next.at > end) break;
      this.pending.delete(next);
      this.now = Math.max(this.now, next.at);
      next.callback();
    }
    this.now = end;
  }
}

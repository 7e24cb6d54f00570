/**
 * Staggers the retries of the steps that have a slot in the line of a fast rate limit. They would all retry when the
 * limit has room again, and the same runs would win each race. The order is only that which this process has seen.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { Context } from '../../../../runtime/context.ts';
import type { Line } from '../../../queue/wait-lines.ts';
import { WAKE_MS, type WaitingStep } from './step-lines.ts';

const LINES_MAX = 1000;

export class StaggeredRetries {
  readonly #context: Context<unknown>;
  /** For each line, when its refused steps will retry, in the order of their first refusals. */
  readonly #lines = new LruMap<Map<string, number>>(LINES_MAX);

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** Returns the delay of a refused step: `retryAfterMs`, and the time that the steps ahead of it need. */
  refused({ key, slots }: Line<unknown>, step: WaitingStep, retryAfterMs: number): number {
    if (slots === 1) return retryAfterMs;
    const [id, now] = [step.join('\0'), this.#context.env.clock.monotonic()];
    const steps = this.#lines.get(key) ?? new Map<string, number>();
    this.#lines.set(key, steps);
    let ahead = 0;
    for (const [other, retryAt] of steps) {
      if (other === id) break;
      // A step that has not come back has moved to another process, or has ended.
      if (now > retryAt + WAKE_MS) steps.delete(other);
      else ahead++;
    }
    // A line's slots last for up to one interval more than `WAKE_MS`, so this never overestimates the interval.
    const delayMs = retryAfterMs + (Math.min(ahead, slots - 1) * WAKE_MS) / slots;
    if (steps.has(id) || steps.size < 2 * slots) steps.set(id, now + delayMs);
    return delayMs;
  }

  admitted({ key }: Line<unknown>, step: WaitingStep): void {
    this.#lines.get(key)?.delete(step.join('\0'));
  }
}

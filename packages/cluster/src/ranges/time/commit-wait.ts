/**
 * Timestamps without an oracle, as in Spanner (Corbett et al., OSDI 2012, section 4.1.2): take the latest time that it
 * can be, and return it once the earliest possible time has passed it. That costs twice the clock's error bound, and is
 * correct only while every node's clock is within its bound.
 */
import type { Env, RandomStream } from '@quorate/env';
import {
  ClockBoundWait,
  type ClockBoundWaitEffect,
  type ClockBoundWaitInput,
  type ClockErrorBound,
  type ClockUncertainty,
  commitTimestampMs,
  uncertaintyAt,
} from '@quorate/patterns/time';
import { TICKS_PER_MS } from '../protocol/transactions.ts';
import type { Pauses } from '../support/pauses.ts';

export class CommitWait {
  readonly #env: Pick<Env, 'clock'>;
  readonly #pauses: Pauses;
  readonly #bound: () => ClockErrorBound | undefined;
  readonly #random: RandomStream;
  readonly #waits = new ClockBoundWait();
  #last = 0;

  constructor(env: Pick<Env, 'clock' | 'random'>, pauses: Pauses, bound: () => ClockErrorBound | undefined) {
    this.#env = env;
    this.#pauses = pauses;
    this.#bound = bound;
    this.#random = env.random.stream('commit-wait');
  }

  /** Calls must not overlap. Returns undefined while the clock's error is unknown. */
  async issue(count: number): Promise<readonly number[] | undefined> {
    const { clock } = this.#env;
    const latestMs = commitTimestampMs(this.#uncertainty());
    if (latestMs === undefined) return undefined;
    // Two nodes may issue the same timestamp without harm. The random part only makes it rare.
    const first = Math.max(this.#last + 1, Math.ceil(latestMs) * TICKS_PER_MS + this.#random.below(TICKS_PER_MS));
    this.#last = first + count - 1;
    const effects: ClockBoundWaitEffect[] = [];
    let input: ClockBoundWaitInput = { kind: 'wait', id: 0, timestampMs: this.#last / TICKS_PER_MS };
    for (; ; input = { kind: 'tick' }) {
      this.#waits.step(input, this.#uncertainty(), clock.monotonic(), effects);
      if (effects.length > 0) break;
      await this.#pauses.sleep(this.#waits.deadline! - clock.monotonic());
    }
    return effects[0]!.kind === 'released' ? Array.from({ length: count }, (_, i) => first + i) : undefined;
  }

  #uncertainty(): ClockUncertainty {
    const bound = this.#bound();
    return uncertaintyAt(bound, this.#env.clock.wall(), this.#env.clock.monotonic());
  }
}

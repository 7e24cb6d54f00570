import type { Clock } from '@quorate/env';
import type { Load } from '../directory/process-lease.ts';
import type { Activation } from './activation.ts';

const HOT_MAX = 10;

/** Counts the requests of each actor between two renewals of the lease. */
export class CallCounts {
  readonly #clock: Clock;
  #since: number;
  #total = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#since = clock.monotonic();
  }

  add(activation: Activation): void {
    activation.calls += 1;
    this.#total += 1;
  }

  /** Returns the rates since the previous call. */
  take(activations: ReadonlyMap<string, Activation>): Load {
    const now = this.#clock.monotonic();
    const elapsedMs = Math.max(1, now - this.#since);
    const rateOf = (calls: number): number => Math.round((10_000 * calls) / elapsedMs) / 10;
    const hottest: { readonly activation: Activation; readonly calls: number }[] = [];
    for (const activation of this.#total === 0 ? [] : activations.values()) {
      const { calls } = activation;
      activation.calls = 0;
      if (calls <= (hottest[HOT_MAX - 1]?.calls ?? 0)) continue;
      hottest.push({ activation, calls });
      hottest.sort((a, b) => b.calls - a.calls).splice(HOT_MAX);
    }
    const hot = hottest.map(({ activation, calls }) => ({
      actor: activation.key,
      callsPerSecond: rateOf(calls),
      queued: activation.inFlight,
    }));
    const load = { activeActors: activations.size, callsPerSecond: rateOf(this.#total), hot };
    this.#since = now;
    this.#total = 0;
    return load;
  }
}

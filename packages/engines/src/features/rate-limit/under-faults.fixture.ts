import { expect } from 'vitest';
import { troubledWorld } from '../../backends/memory/faulty-world.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { RateLimiterOptions } from './options.ts';

const TROUBLE_MS = 20_000;

/** A call was counted between these two moments, in the simulation's true time. */
interface Call {
  readonly startedAt: number;
  readonly admittedAt: number;
}

/** Returns the admitted calls of processes that exceed the limit while faults are injected. */
async function callsUnder(seed: bigint, options: RateLimiterOptions): Promise<Call[]> {
  const calls: Call[] = [];
  const recovered = new Set<string>();
  await troubledWorld({
    seed,
    troubleMs: TROUBLE_MS,
    async main(shared, env, name, nowMs) {
      const limit = shared.limit('x', options);
      const random = env.random.stream('calls');
      for (;;) {
        await sleep(env, random.below(200));
        const startedAt = nowMs();
        try {
          if (random.below(4) === 0) await limit.acquire();
          else if (!(await limit.tryAcquire()).taken) continue;
          calls.push({ startedAt, admittedAt: nowMs() });
          if (startedAt > TROUBLE_MS) recovered.add(name);
        } catch (error) {
          if (!(error instanceof EngineError && error.retryable)) throw error;
        }
      }
    },
    until: () => recovered.size === 3,
  });
  expect(recovered.size, `seed ${seed}: who passed afterwards`).toBe(3);
  return calls;
}

/** The largest number of calls that both started and were admitted within `ms`. */
const mostWithin = (calls: readonly Call[], ms: number): number =>
  Math.max(
    ...calls.map(
      ({ startedAt: from }) =>
        calls.filter(({ startedAt, admittedAt }) => startedAt >= from && admittedAt < from + ms).length,
    ),
  );

/** Checks that no window contains more than `max` calls. Returns the largest number. */
export async function quotaInTrouble(seed: bigint): Promise<number> {
  const most = mostWithin(await callsUnder(seed, { max: 5, windowMs: 2000 }), 2000);
  expect(most, `seed ${seed}: calls in a window`).toBeLessThanOrEqual(5);
  return most;
}

/** Checks that the burst and the rate are never exceeded. Returns the most calls in two seconds. */
export async function rateInTrouble(seed: bigint): Promise<number> {
  const calls = await callsUnder(seed, { perSecond: 2, burst: 3 });
  for (const seconds of [1, 2, 10])
    expect(mostWithin(calls, seconds * 1000), `seed ${seed}: calls in ${seconds} s`).toBeLessThanOrEqual(
      3 + 2 * seconds,
    );
  return mostWithin(calls, 2000);
}

import { expect } from 'vitest';
import { troubledWorld } from '../../backends/memory/faulty-world.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { RateLimiterOptions } from './options.ts';

const TROUBLE_MS = 20_000;

/** Its turn was somewhere between the two, by the true time. */
interface Call {
  readonly askedAt: number;
  readonly passedAt: number;
}

/** The calls of processes that want more than they may, in the order in which they passed. */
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
        const askedAt = nowMs();
        try {
          if (random.below(4) === 0) await limit.acquire();
          else if (!(await limit.tryAcquire()).taken) continue;
          calls.push({ askedAt, passedAt: nowMs() });
          if (askedAt > TROUBLE_MS) recovered.add(name);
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

/** The most calls that were asked for and passed within `ms`. */
const mostWithin = (calls: readonly Call[], ms: number): number =>
  Math.max(
    ...calls.map(
      ({ askedAt: from }) => calls.filter(({ askedAt, passedAt }) => askedAt >= from && passedAt < from + ms).length,
    ),
  );

/** Never more than `max` in a window. Gives the most that there were. */
export async function quotaInTrouble(seed: bigint): Promise<number> {
  const most = mostWithin(await callsUnder(seed, { max: 5, windowMs: 2000 }), 2000);
  expect(most, `seed ${seed}: calls in a window`).toBeLessThanOrEqual(5);
  return most;
}

/** Never more than the burst and the rate. Gives the most that there were in two seconds. */
export async function rateInTrouble(seed: bigint): Promise<number> {
  const calls = await callsUnder(seed, { perSecond: 2, burst: 3 });
  for (const seconds of [1, 2, 10])
    expect(mostWithin(calls, seconds * 1000), `seed ${seed}: calls in ${seconds} s`).toBeLessThanOrEqual(
      3 + 2 * seconds,
    );
  return mostWithin(calls, 2000);
}

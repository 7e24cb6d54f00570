import type { LimitContender, Limiter } from './limit-contenders.ts';
import { INSTANCES, type Measure, perSecond, type Timing } from './measure.ts';

/** Concurrent calls per instance. */
const CALLS = 10;

export const limitMeasures = (engine: string): readonly Measure[] => [
  { label: `${engine}: sequential calls below the rate limit`, unit: '/s', better: 'higher', target: 0.9 },
  { label: '… requests per call', unit: '', better: 'lower' },
  {
    label: `${engine}: ${INSTANCES} instances with ${CALLS} concurrent calls each`,
    unit: '/s',
    better: 'higher',
    target: 2,
  },
];

/** Returns values in the order of `limitMeasures`. */
export async function measureLimits(contender: LimitContender, timing: Timing): Promise<readonly number[]> {
  // Connect sequentially: if two sessions create the same table concurrently, PostgreSQL fails one of them.
  const limiters: Limiter[] = [];
  for (let i = 0; i < INSTANCES; i++) limiters.push(await contender.join());
  await Promise.all(limiters.map((limiter) => limiter.acquire()));
  const one = await perSecond(1, timing, () => limiters[0]!.acquire());
  const [all] = await perSecond(INSTANCES * CALLS, timing, (caller) => limiters[caller % INSTANCES]!.acquire());
  await Promise.all(limiters.map((limiter) => limiter.close()));
  return [...one, all!];
}

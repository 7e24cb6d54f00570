import { pause } from '../core/processes.ts';
import type { LockContender, Locker } from './lock-contenders.ts';
import { INSTANCES, type Measure, perSecond, type Timing } from './measure.ts';
import { requestsSent } from './requests.ts';

/** How long each instance holds the contended lock. */
const HOLD_MS = 2;

export const lockMeasures = (engine: string): readonly Measure[] => [
  { label: `${engine}: uncontended acquire and release`, unit: '/s', better: 'higher', target: 1 },
  { label: '… requests per acquire and release', unit: '', better: 'lower' },
  { label: `${engine}: handoffs between ${INSTANCES} contending instances`, unit: '/s', better: 'higher', target: 2 },
  { label: '… longest wait', unit: 'ms', better: 'lower', target: 2 },
  { label: '… requests per handoff', unit: '', better: 'lower' },
];

/** Returns values in the order of `lockMeasures`. */
export async function measureLocks(contender: LockContender, timing: Timing): Promise<readonly number[]> {
  return [...(await alone(contender, timing)), ...(await contended(contender, 2 * timing.forMs))];
}

async function alone(contender: LockContender, timing: Timing): Promise<readonly number[]> {
  const locker = await contender.join();
  const figures = await perSecond(1, timing, async () => (await locker.acquire('alone'))());
  await locker.close();
  return figures;
}

/** Measures contention: every instance requests the lock again as soon as it has released it. */
async function contended(contender: LockContender, forMs: number): Promise<readonly number[]> {
  const lockers = await Promise.all(Array.from({ length: INSTANCES }, () => contender.join()));
  // Establish all connections before measuring.
  for (const locker of lockers) await (await locker.acquire('contested'))();
  let last: Locker | undefined;
  let [holders, takes, changes, longestMs] = [0, 0, 0, 0];
  const requests = requestsSent();
  const endsAt = performance.now() + forMs;
  const want = async (locker: Locker): Promise<void> => {
    for (let now = performance.now(); now < endsAt; now = performance.now()) {
      const release = await locker.acquire('contested');
      longestMs = Math.max(longestMs, performance.now() - now);
      holders += 1;
      if (holders > 1) throw new Error(`${contender.name}: two instances hold the lock at the same time`);
      takes += 1;
      if (last !== locker && performance.now() < endsAt) changes += 1;
      last = locker;
      await pause(HOLD_MS);
      holders -= 1;
      await release();
    }
  };
  await Promise.all(lockers.map(want));
  const perTake = (requestsSent() - requests) / takes;
  await Promise.all(lockers.map((locker) => locker.close()));
  return [(changes / forMs) * 1000, longestMs, perTake];
}

import { seededSandbox } from '@quorate/engines/testing/seeded';
import type { Plan } from './plan.fixture.ts';
import { type Host, type Outcome, report, Trial } from './trial.fixture.ts';

/** Throws if the plan shows a fault. Returns the states that its tokens were found in. */
export async function checkInSandbox(plan: Plan): Promise<readonly string[]> {
  const outcome = await tryInSandbox(plan);
  if (outcome.faults.length > 0) throw new Error(report(plan, outcome));
  return outcome.findings;
}

export async function tryInSandbox(plan: Plan): Promise<Outcome> {
  const { sleep, lose, ...sandbox } = seededSandbox(plan.seed);
  await using box = sandbox.box;
  const host: Host = {
    prefix: 'shop-',
    offers: [],
    timing: { ttlMs: 1000, pollMs: undefined },
    patienceMs: 30_000,
    now: () => box.now().getTime(),
    sleep,
    lose,
    start() {
      const shared = box.instance({ onWarning() {} });
      return { shared, crash: () => box.crash(shared), close: () => shared.close() };
    },
  };
  return await box.result(new Trial(plan, host).run());
}

/** A failover after each write of a parent and its child, which loses the last writes but keeps the claims. */
import { expect, test } from 'vitest';
import { Deployment } from './deployment.fixture.ts';
import { judge } from './model.fixture.ts';
import { observe } from './observe.fixture.ts';
import type { Program, Step } from './program.fixture.ts';
import { WAYS } from './ways.fixture.ts';

const step = (name: string, durationMs: number): Step => ({
  kind: 'step',
  name,
  durationMs,
  cleanup: false,
  failures: 0,
  ending: 'succeeds',
  attemptsMax: 1,
  retryDelayMs: 0,
  ignoresAbort: false,
  compensates: false,
});

test.each([
  { ending: 'wins a race', childMs: 10 },
  { ending: 'is cancelled', childMs: 2000 },
])('a parent and a child that $ending agree after a failover at any write', async ({ childMs }) => {
  const child = { kind: 'child', name: 'child3', cleanup: false, compensates: false } as const;
  const members = [step('step2', 200), { ...child, body: [step('step4', childMs)] }];
  const body = [step('step1', 10), { kind: 'wf.race', members } as const];
  const program: Program = { body, restarts: [], isRedriven: false, inputs: [] };
  let failovers = 0;
  for (const lost of [1, 2])
    for (let writes = 3; writes < 20; writes++) {
      const deployment = new Deployment(program, writes);
      deployment.startWorker({ latencyMaxMs: 1, concurrentMax: 10 });
      let isPending = true;
      deployment.writeListeners.push(() => {
        if (!isPending || deployment.store.writes < writes) return;
        isPending = false;
        failovers++;
        deployment.rollBackTo(writes - lost);
      });
      const [life] = await observe(deployment, program);
      const states = judge(program, life!, WAYS.failover).map(({ state }) => state);
      expect(states.at(-1), `${lost} of ${writes} writes were lost`).toBe('completed');
    }
  expect(failovers).toBeGreaterThan(25);
});

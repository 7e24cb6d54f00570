/** A failover after each write of a parent and its child, which loses the last writes but keeps the claims. */
import { expect, test } from 'vitest';
import { sleep } from '../../../runtime/async/time.ts';
import { Deployment } from './deployment.fixture.ts';
import { judge } from './model.fixture.ts';
import { ROOT_ID } from './observation.fixture.ts';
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

test('a parent adds its children again if a failover has lost the request that added them', async () => {
  const members = [1, 3, 5].map((n) => {
    const body = [step(`step${n + 1}`, 10)];
    return { kind: 'child', name: `child${n}`, cleanup: false, compensates: false, body } as const;
  });
  const program: Program = { body: [{ kind: 'Promise.all', members }], restarts: [], isRedriven: false, inputs: [] };
  const deployment = new Deployment(program, 1);
  deployment.startWorker({ latencyMaxMs: 1, concurrentMax: 10 });
  const added: number[] = [];
  deployment.writeListeners.push(({ method, parameters, worker }) => {
    if (method !== 'add' || worker === undefined) return;
    added.push((parameters[1] as unknown[]).length);
    if (added.length === 1) deployment.rollBackTo(deployment.store.writes - 1);
  });
  const [life] = await observe(deployment, program);
  const states = judge(program, life!, WAYS.failover).map(({ state }) => state);
  expect({ added, states }).toEqual({ added: [3, 3], states: Array(4).fill('completed') });
});

const failing = { ...step('step2', 10), ending: 'fails' } as const;
const REDRIVEN: Program = {
  body: [{ kind: 'child', name: 'child1', cleanup: false, compensates: false, body: [failing] }],
  restarts: [],
  isRedriven: true,
  inputs: [],
};
const CHILD_ID = 'generated/run/child1';

/** Calls `failOver` once, when this many writes have followed the redrive. It gets the number of writes before that. */
function afterRedrive(writes: number, failOver: (deployment: Deployment, before: number) => void): Deployment {
  const deployment = new Deployment(REDRIVEN, writes);
  deployment.startWorker({ latencyMaxMs: 1, concurrentMax: 10 });
  let before: number | undefined;
  let left = writes;
  deployment.writeListeners.push(({ method }) => {
    if (method === 'reopen') before ??= deployment.store.writes - 1;
    if (before !== undefined && left-- === 0) failOver(deployment, before);
  });
  return deployment;
}

test('a redrive continues the child that has failed, after a failover at any write', async () => {
  for (const lost of [1, 2])
    for (let writes = 1; writes < 14; writes++) {
      const deployment = afterRedrive(writes, (each) => each.rollBackTo(each.store.writes - lost));
      const lives = await observe(deployment, REDRIVEN);
      const states = lives.map((life) => judge(REDRIVEN, life, WAYS.failover).at(-1)!.state);
      expect(states, `${lost} of ${writes} writes were lost`).toEqual(['failed', 'completed']);
    }
});

test('the steps of a continued child keep their keys if its parent has to continue it three times', async () => {
  const deployment = new Deployment(REDRIVEN, 1);
  deployment.startWorker({ latencyMaxMs: 1, concurrentMax: 10 });
  // One failover comes after the child's step, and one just before the parent continues the child again.
  const failovers = ['step2.r1', 'checkpoint'];
  let reopens = 0;
  deployment.writeListeners.push(({ method, parameters }) => {
    if (method === 'reopen') reopens++;
    if (failovers.length === 0 || !JSON.stringify(parameters[1]).includes(failovers[0]!)) return;
    failovers.shift();
    deployment.after(failovers.length > 0 ? 0 : 3, () => deployment.rollBackTo(0));
  });
  await observe(deployment, REDRIVEN);
  const keys = deployment
    .logOf(CHILD_ID)
    .executions.get('step2')!
    .map(({ key }) => key);
  expect([reopens, keys]).toEqual([4, [keys[0], keys[0]]]);
});

test('a child does not continue for a redrive that a failover has lost, but does for the next', async () => {
  for (let writes = 1; writes < 8; writes++) {
    const deployment = afterRedrive(writes, ({ store }, before) => store.rollBackTo(before));
    const { world, server, client } = deployment;
    const states = server.call(async (env) => {
      const seen = [];
      for (const act of [
        () => client.start(ROOT_ID, ROOT_ID),
        () => deployment.redrive(),
        () => deployment.redrive(),
      ]) {
        await act();
        await sleep(env, 10_000);
        seen.push(await Promise.all([ROOT_ID, CHILD_ID].map(async (id) => (await client.get(id))!.state)));
      }
      return seen;
    });
    expect(await world.settle(states, 60_000), `after ${writes} writes`).toEqual([
      ['failed', 'failed'],
      ['failed', expect.stringMatching(/failed|cancelled/)],
      ['completed', 'completed'],
    ]);
  }
});

import { expect, test } from 'vitest';
import type { Coordinator } from '../../../coordinator.ts';
import { permanent, simulated } from '../workflow.fixture.ts';

const KEY = { key: 'ann' };

/** A workflow that fails while `isDown`. A run whose id says so then waits or is stuck. */
function changesOn(shared: Coordinator) {
  const state = { isDown: true, applied: [] as string[] };
  const changes = shared.workflow('changes', async (wf) => {
    await wf.step('apply', () => (state.isDown ? Promise.reject(permanent('down')) : void state.applied.push(wf.id)));
    if (wf.id === 'waiting') await wf.receive('never');
    if (wf.id === 'stuck') throw new TypeError('a mistake');
  });
  return { state, changes };
}

test.each(['completed', 'waiting', 'stuck', 'queued'])(
  'a redrive is refused if a later run of its key is %s',
  (later) =>
    simulated(async ({ shared, pass }) => {
      const { state, changes } = changesOn(shared);
      await changes.start('first', undefined, KEY);
      await changes.work().stopWhenEmpty();
      state.isDown = false;
      await changes.start(later, undefined, KEY);
      if (later !== 'queued') changes.work();
      await pass(1000);
      const { laterRun, refusal } = (await changes.redrivePlan('first'))!;
      expect(laterRun).toEqual({ id: later, state: later });
      await expect(changes.redrive('first')).rejects.toMatchObject({ reason: 'redrive-undecided', message: refusal });
      expect(await changes.redriveAll({ state: 'failed' })).toBe(0);
      expect(await changes.redriveAll({ state: 'failed' }, { outOfOrder: true })).toBe(1);
      if (later === 'queued') changes.work();
      await pass(1000);
      expect(state.applied).toEqual(later === 'completed' || later === 'queued' ? [later, 'first'] : [later]);
    }),
);

test('the failed runs of a key are redriven together, oldest first and ahead of those that wait behind them', () =>
  simulated(async ({ shared }) => {
    const { state, changes } = changesOn(shared);
    for (const id of 'abc') await changes.start(id, undefined, KEY);
    await changes.work().stopWhenEmpty();
    state.isDown = false;
    await changes.redrive('a');
    await changes.start('d', undefined, KEY);
    expect(await changes.redriveAll({ state: 'failed' })).toBe(2);
    await changes.work().stopWhenEmpty();
    expect(state.applied).toEqual([...'abcd']);
  }));

test('a child, a run with an unordered key and a stuck run that holds its key are redriven regardless', () =>
  simulated(async ({ shared, pass }) => {
    const { state, changes } = changesOn(shared);
    const parents = shared.workflow('parents', (wf) => wf.child('c', changes, undefined, KEY));
    for (const each of [changes, parents]) each.work();
    const limited = { key: 'bob', keyConcurrentMax: 2 };
    await parents.start('p');
    await changes.start('limited', undefined, limited);
    await pass(1000);
    state.isDown = false;
    await changes.start('later', undefined, KEY);
    await changes.start('also later', undefined, limited);
    for (const id of ['stuck', 'behind']) await changes.start(id, undefined, { key: 'cy' });
    await pass(1000);
    for (const id of ['parents/p/c', 'limited', 'stuck']) expect(await changes.redrive(id)).toBe(true);
  }));

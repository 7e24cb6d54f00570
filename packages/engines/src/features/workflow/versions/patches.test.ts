import { expect, test } from 'vitest';
import type { WorkflowScope } from '../scope.ts';
import { simulated } from '../workflow.fixture.ts';

const orderOf = (isChanged: boolean) => async (wf: WorkflowScope) => {
  await wf.receive('payment');
  const checked = isChanged && wf.patched('fraud') && (await wf.step('check', () => true));
  await wf.receive('packed');
  // The result is the same later on, although nothing follows in the journal.
  return [checked, isChanged && wf.patched('fraud')];
};

test('a run takes the changed code unless it had got past it, in every replay', () =>
  simulated(async ({ shared, pass }) => {
    const old = shared.workflow('orders', orderOf(false));
    let worker = old.work();
    for (const id of ['done', 'past', 'before']) await old.start(id, undefined);
    for (const id of ['done', 'past']) await old.signal(id, 'payment');
    await old.signal('done', 'packed');
    await pass(1000);
    await worker.stop();
    const orders = shared.workflow('orders', orderOf(true));
    expect(await orders.replay()).toEqual({ checked: 2, mismatches: [] });
    await orders.start('new', undefined);
    for (const [name, ids] of [
      ['payment', ['before', 'new']],
      ['packed', ['past', 'before', 'new']],
    ] as const) {
      worker = orders.work();
      for (const id of ids) await orders.signal(id, name);
      await pass(1000);
      await worker.stop();
    }
    const ids = ['done', 'past', 'before', 'new'];
    expect((await Promise.all(ids.map((id) => orders.result(id)))).join(' ')).toBe(
      'false,false false,false true,true true,true',
    );
    expect((await orders.replay(ids)).mismatches).toEqual([]);
  }));

test('a patch can be removed once no run has passed it without the change, and spares completed runs', () =>
  simulated(async ({ shared }) => {
    const define = (isPatched: (wf: WorkflowScope) => boolean) =>
      shared.workflow('orders', async (wf) => void (isPatched(wf) && (await wf.step('check', () => {}))));
    for (const [id, isPatched] of [
      ['old', () => false],
      ['new', (wf: WorkflowScope) => wf.patched('fraud')],
    ] as const) {
      const orders = define(isPatched);
      const worker = orders.work();
      await orders.start(id, undefined);
      await orders.result(id);
      await worker.stop();
    }
    expect((await define((wf) => wf.patched('fraud')).replay(['old', 'new'])).mismatches).toEqual([]);
    expect((await define(() => true).replay(['new'])).mismatches).toEqual([]);
  }));

test('a new run takes the changed code although an outcome was recorded together with the one before it', () =>
  simulated(async ({ shared }) => {
    const orders = shared.workflow('orders', (wf) =>
      Promise.all(['a', 'b'].map((name) => wf.sleep(name, 100).then(() => wf.patched(name)))),
    );
    orders.work();
    await orders.start('1');
    expect(await orders.result('1')).toEqual([true, true]);
  }));

test('wf.patched() inside a step makes the run stuck', () =>
  simulated(async ({ shared }) => {
    const orders = shared.workflow('orders', (wf) => wf.step('a', () => wf.patched('fraud')));
    orders.work();
    await orders.start('1');
    await expect(orders.result('1')).rejects.toThrow('is stuck: wf.patched() was called inside a step');
  }));

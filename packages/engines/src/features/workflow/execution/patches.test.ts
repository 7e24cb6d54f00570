import { expect, test } from 'vitest';
import type { WorkflowScope } from '../definition/scope.ts';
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

test('a worker leaves a run with a patch that it does not know to others, and the run is stuck after an hour', () =>
  simulated(async ({ open, pass }) => {
    const [patched, old] = [true, false].map((isChanged) => open().shared.workflow('orders', orderOf(isChanged)));
    const deploy = async (orders: typeof old, ms: number): Promise<string[]> => {
      const worker = orders!.work({ pollMs: 60_000 });
      await pass(ms);
      await worker.stop();
      return Promise.all(['a', 'b'].map(async (id) => (await orders!.get(id))!.state));
    };
    for (const id of 'ab') await patched!.start(id).then(() => patched!.signal(id, 'payment'));
    await deploy(patched, 1000);
    for (const id of 'ab') await old!.signal(id, 'other');
    expect(await deploy(old, 3_000_000)).toEqual(['waiting', 'waiting']);
    expect((await old!.get('a'))!.retrying!.message).toContain("the patch 'fraud'");
    await old!.signal('a', 'packed');
    expect(await deploy(patched, 120_000)).toEqual(['completed', 'waiting']);
    // A worker that knows the patch has had the run, so the hour begins again.
    await old!.signal('b', 'packed');
    expect(await deploy(old, 3_500_000)).toEqual(['completed', 'waiting']);
    expect(await deploy(old, 200_000)).toEqual(['completed', 'stuck']);
    expect((await old!.get('b'))!.error).toMatch(/does not match the code.*the patch 'fraud'/);
    await old!.redrive('b');
    expect(await deploy(old, 10_000)).toEqual(['completed', 'waiting']);
    expect(await deploy(patched, 120_000)).toEqual(['completed', 'completed']);
  }));

test('a mismatch after a patch that the function has asked for makes the run stuck immediately', () =>
  simulated(async ({ shared }) => {
    const define = (name: string) => shared.workflow('orders', async (wf) => wf.patched('fraud') && wf.receive(name));
    await define('payment').start('a');
    await define('payment').work().stopWhenEmpty();
    const orders = define('renamed');
    orders.work();
    await orders.signal('a', 'payment');
    await expect(orders.result('a')).rejects.toMatchObject({ reason: 'run-stuck' });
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

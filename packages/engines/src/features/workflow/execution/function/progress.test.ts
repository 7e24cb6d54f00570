import { expect, test, vi } from 'vitest';
import type { Coordinator } from '../../../../coordinator.ts';
import { simulated } from '../../workflow.fixture.ts';

test('get() shows the latest progress of the function and of a running step', () =>
  simulated(async ({ shared, pass }) => {
    const imports = shared.workflow('imports', async (wf) => {
      wf.progress({ since: new Date(0) });
      await wf.receive('go');
      await wf.step('rows', async () => {
        wf.progress({ rows: 50n });
        await pass(1000);
      });
      wf.progress('done');
    });
    imports.work();
    await imports.start('a', undefined);
    await pass(100);
    expect((await imports.get('a'))?.progress).toEqual({ since: new Date(0) });
    await imports.signal('a', 'go');
    await pass(500);
    expect((await shared.admin.workflow('imports').get('a'))?.progress).toEqual({ rows: 50n });
    await imports.result('a');
    expect((await imports.list('completed')).runs).toMatchObject([{ progress: 'done' }]);
  }));

test('a replay does not bring back an earlier value', () =>
  simulated(async ({ open, pass }) => {
    const define = (shared: Coordinator) =>
      shared.workflow('imports', async (wf) => {
        wf.progress('begun');
        await wf.step('rows', () => wf.progress('imported'));
        await wf.receive('go');
        await wf.receive('never');
      });
    const first = define(open().shared);
    await first.start('a', undefined);
    await first.work().stopWhenEmpty();
    const second = define(open().shared);
    second.work();
    await second.signal('a', 'go');
    await pass(5000);
    expect(await second.get('a')).toMatchObject({ progress: 'imported', steps: { length: 3 } });
  }));

test('a waiting run has its progress although a renewal has skipped it, as SQL backends do with a locked row', () =>
  simulated(async ({ shared, backend, pass }) => {
    vi.spyOn(backend.queues!, 'extend').mockResolvedValue({ lost: [], cancelled: [] });
    const imports = shared.workflow('imports', async (wf) => {
      wf.progress('begun');
      await wf.step('rows', () => pass(500));
      await wf.receive('never');
    });
    imports.work();
    await imports.start('a');
    await pass(2000);
    expect(await imports.get('a')).toMatchObject({ state: 'waiting', progress: 'begun' });
  }));

test('a waiting run has its progress although its release was lost, and the worker has kept its function', () =>
  simulated(async ({ shared, backend, pass }) => {
    const queues = backend.queues!;
    const exchange = queues.exchange.bind(queues);
    let losses = 1;
    vi.spyOn(queues, 'exchange').mockImplementation((queue, settlements, claim) =>
      exchange(queue, settlements.length > 0 && losses-- > 0 ? [] : settlements, claim),
    );
    const imports = shared.workflow('imports', async (wf) => {
      const never = wf.receive('never');
      await wf.step('rows', () => wf.progress('imported'));
      await never;
    });
    imports.work();
    await imports.start('a');
    await pass(60_000);
    expect(await imports.get('a')).toMatchObject({ state: 'waiting', progress: 'imported' });
  }));

test('progress that is too large makes the run stuck', () =>
  simulated(async ({ shared }) => {
    const imports = shared.workflow('imports', async (wf) => wf.progress('x'.repeat(20_000)));
    imports.work();
    await imports.start('a', undefined);
    await expect(imports.result('a')).rejects.toMatchObject({
      reason: 'run-stuck',
      message: expect.stringContaining('wf.progress()'),
    });
  }));

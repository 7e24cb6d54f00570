import { expect, test, vi } from 'vitest';
import type { WorkflowScope } from '../definition/scope.ts';
import { permanent, simulated } from '../workflow.fixture.ts';
import { Services } from './redrive.fixture.ts';

const FAILED = { reason: 'run-failed' };

test('a failed run repeats what was compensated with new keys, its failed step with the same, and nothing else', () =>
  simulated(async ({ shared }) => {
    const services = new Services('charge');
    const orders = shared.workflow('orders', async (wf) => {
      await services.step(wf, 'check');
      const reservation = await services.step(wf, 'reserve', { undo: true });
      await services.step(wf, 'mail');
      await wf.sleep('grace', 40_000);
      const approval = await wf.receive('approve');
      await services.step(wf, 'charge');
      return [reservation, approval];
    });
    orders.work();
    await orders.start('o');
    await orders.signal('o', 'approve', 'yes');
    await expect(orders.result('o')).rejects.toMatchObject(FAILED);
    expect(await orders.redrive('o', { state: 'stuck' })).toBe(false);
    const redrive = (): Promise<boolean> => orders.redrive('o', { afterUndone: 'keep' });
    expect(await redrive()).toBe(true);
    await expect(orders.result('o', { waitMaxMs: 1000 })).rejects.toMatchObject(FAILED);
    const again = ['reserve 2', 'charge 1', 'undo reserve 2'];
    expect(services.repair()).toEqual(['check 1', 'reserve 1', 'mail 1', 'charge 1', 'undo reserve 1', ...again]);
    expect((await Promise.all([redrive(), redrive()])).sort()).toEqual([false, true]);
    expect(await orders.result('o', { waitMaxMs: 1000 })).toEqual(['reserve 3', 'yes']);
    expect(services.log).toEqual(['reserve 3', 'charge 1']);
    const { steps, redrivenAt, signals } = (await orders.get('o'))!;
    const current = steps.filter(({ isSuperseded }) => !isSuperseded).map(({ name }) => name);
    expect(current).toEqual(['check', 'mail', 'grace', 'reserve', 'approve', 'charge']);
    expect([redrivenAt.length, signals]).toEqual([2, []]);
    expect((await orders.replay(['o'])).mismatches).toEqual([]);
    expect(await orders.redrive('o')).toBe(false);
  }));

test('a handled failure stays handled, and what has cleaned up runs again', () =>
  simulated(async ({ shared }) => {
    const services = new Services('optional', 'build');
    const builds = shared.workflow('builds', async (wf) => {
      await services.step(wf, 'optional').catch(() => services.step(wf, 'fallback'));
      try {
        await services.step(wf, 'build');
      } catch (cause) {
        await services.step(wf, 'status', { as: 'bad', cleanup: true });
        throw new Error('no build', { cause });
      }
      await services.step(wf, 'status', { as: 'good' });
    });
    builds.work();
    await builds.start('b');
    await expect(builds.result('b')).rejects.toMatchObject(FAILED);
    services.repair();
    await builds.redrive('b', { afterUndone: 'keep' });
    await builds.result('b');
    expect(services.log).toEqual(['build 1', 'good 1']);
  }));

test('of many calls, only those that have failed are repeated', () =>
  simulated(async ({ shared }) => {
    const services = new Services('a', 'c');
    const batches = shared.workflow('batches', async (wf) => {
      const results = await Promise.allSettled([...'abcd'].map((name) => services.step(wf, name)));
      if (results.some(({ status }) => status === 'rejected')) throw new Error('some have failed');
    });
    batches.work();
    await batches.start('b');
    await expect(batches.result('b')).rejects.toMatchObject(FAILED);
    services.repair();
    await batches.redrive('b');
    await batches.result('b');
    expect(services.log).toEqual(['a 1', 'c 1']);
  }));

test('a failed child and its cancelled sibling continue, and a compensated child is started under a new id', () =>
  simulated(async ({ shared }) => {
    const services = new Services('bad pay');
    const part = shared.workflow('part', async (wf, [name, after]: string[]) => {
      await services.step(wf, 'prepare', { as: `${name} prepare` });
      await wf.sleep('work', name === 'slow' ? 5000 : 1000);
      await services.step(wf, 'pay', { as: `${name} pay` });
      return `${wf.id} ${after}`;
    });
    const whole = shared.workflow('whole', async (wf) => {
      const first = await wf.child('first', part, ['first', '-'], { compensate: () => {} });
      await wf.child('kept', part, ['kept', first]);
      return Promise.all(['bad', 'slow'].map((name) => wf.child(name, part, [name, first])));
    });
    for (const each of [part, whole]) each.work();
    await whole.start('w');
    await expect(whole.result('w')).rejects.toMatchObject(FAILED);
    services.repair();
    await whole.redrive('w', { afterUndone: 'keep' });
    expect(await whole.result('w')).toEqual(['whole/w/bad whole/w/first~r1 -', 'whole/w/slow whole/w/first~r1 -']);
    expect(services.log).toEqual(['first prepare 2', 'first pay 2', 'bad pay 1', 'slow pay 1']);
  }));

test('a child that a redrive has continued is not continued again when its parent replays', () =>
  simulated(async ({ shared, backend, pass }) => {
    let attempts = 0;
    const part = shared.workflow('part', async (wf, hasRestarted: boolean) => {
      await wf.step('pay', () => (++attempts === 2 ? undefined : Promise.reject(permanent('down'))));
      return hasRestarted ? undefined : wf.restart(true);
    });
    const whole = shared.workflow('whole', (wf) => wf.child('part', part, false));
    for (const each of [part, whole]) each.work();
    await whole.start('w');
    await expect(whole.result('w')).rejects.toMatchObject(FAILED);
    const queues = backend.queues!;
    const append = queues.append.bind(queues);
    let refusals = 0;
    vi.spyOn(queues, 'append').mockImplementation(async (queue, writes, ttlMs) => {
      if (!writes[0]!.record.includes('"waiting"') || refusals++ > 0) return append(queue, writes, ttlMs);
      await pass(1000);
      return [undefined];
    });
    await whole.redrive('w');
    await expect(whole.result('w')).rejects.toMatchObject(FAILED);
    expect([refusals > 0, attempts]).toEqual([true, 3]);
  }));

test('fromStep rewinds a finished run with new keys, and refuses a name that is unknown or ambiguous', () =>
  simulated(async ({ shared }) => {
    const services = new Services();
    const reports = shared.workflow('reports', async (wf) => {
      for (const as of ['one', 'two']) await services.step(wf, 'page', { as });
      await services.step(wf, 'send');
      return wf.receive('done');
    });
    await reports.start('r');
    await reports.work().stopWhenEmpty();
    expect(await reports.redrive('r', { fromStep: 'send' })).toBe(false);
    await reports.cancel('r');
    reports.work();
    await expect(reports.result('r')).rejects.toMatchObject({ reason: 'run-cancelled' });
    services.repair();
    expect(await reports.redrive('r')).toBe(false);
    await expect(reports.redrive('r', { fromStep: 'page' })).rejects.toThrow("from 'page#1' to 'page#2'");
    await expect(reports.redrive('r', { fromStep: 'sent' })).rejects.toThrow("'page', 'send', 'done'");
    await reports.redrive('r', { fromStep: 'page#2' });
    await reports.signal('r', 'done', 1);
    expect(await reports.result('r')).toBe(1);
    await reports.redrive('r', { fromStep: 'send' });
    expect(await reports.result('r')).toBe(1);
    expect(services.log).toEqual(['two 2', 'send 2', 'send 3']);
  }));

test('whenFailed stuck pauses a run until it is continued or cancelled', () =>
  simulated(async ({ shared }) => {
    const services = new Services('charge');
    const run = async (wf: WorkflowScope): Promise<string> => {
      await services.step(wf, 'reserve', { undo: true });
      return services.step(wf, 'charge');
    };
    const orders = shared.workflow('orders', run, { whenFailed: 'stuck' });
    orders.work();
    for (const id of 'ab') {
      await orders.start(id);
      await expect(orders.result(id)).rejects.toThrow('is stuck: the function has failed: charge is down');
    }
    expect(services.repair()).toEqual(['reserve 1', 'charge 1', 'reserve 2', 'charge 2']);
    await orders.cancel('b');
    expect(await orders.redrive('a')).toBe(true);
    expect(await orders.result('a')).toBe('charge 1');
    expect(services.log).toEqual(['undo reserve 2', 'charge 1']);
  }));

test('one redrive continues a paused run, whenever the start of its child is recorded', () =>
  simulated(async ({ shared, backend, pass }) => {
    const queues = backend.queues!;
    const append = queues.append.bind(queues);
    vi.spyOn(queues, 'append').mockImplementation((...args) => append(...args).finally(() => pass(10)));
    // The run becomes stuck only after the writes that were sent with the pause.
    const exchange = queues.exchange.bind(queues);
    vi.spyOn(queues, 'exchange').mockImplementation((...args) => pass(5).then(() => exchange(...args)));
    const add = queues.add.bind(queues);
    let addMs = 0;
    vi.spyOn(queues, 'add').mockImplementation((...args) => pass(addMs).then(() => add(...args)));
    const mails = shared.workflow('mails', async () => {});
    mails.work();
    let isDown = true;
    const charge = (): void => {
      if (isDown) throw new Error('down');
    };
    const run = (wf: WorkflowScope): Promise<unknown> =>
      Promise.all([wf.child('mail', mails, undefined), wf.step('charge', charge, { attemptsMax: 1 })]);
    const orders = shared.workflow('orders', run, { whenFailed: 'stuck' });
    orders.work();
    for (; addMs < 40; addMs += 7) {
      const id = `${addMs}`;
      isDown = true;
      await orders.start(id);
      await pass(1000);
      isDown = false;
      expect(await orders.redrive(id)).toBe(true);
      await pass(1000);
      expect(await orders.get(id)).toMatchObject({ id, state: 'completed' });
    }
  }));

test('a child that a redriven run cancels before it starts rejects without waiting for other steps', () =>
  simulated(async ({ shared, pass }) => {
    const child = shared.workflow('child', (wf) => wf.receive('never'));
    const services = new Services('charge');
    const parent = shared.workflow('parent', async (wf) => {
      await services.step(wf, 'reserve', { undo: true });
      if (services.broken.size > 0) return Promise.all([wf.child('c', child, undefined), services.step(wf, 'charge')]);
      const loser = wf.child('c', child, undefined);
      await wf.race([loser, async (_) => {}]);
      return Promise.race([loser.catch(() => 'rejected'), wf.step('slow', () => pass(500).then(() => 'slow'))]);
    });
    for (const each of [child, parent]) each.work();
    await parent.start('p');
    await expect(parent.result('p')).rejects.toThrow('charge is down');
    services.repair();
    await parent.redrive('p');
    expect(await parent.result('p')).toBe('rejected');
  }));

import { expect, test } from 'vitest';
import { jobIdOf } from '../storage/format/run.ts';
import { DAY, simulated, untilAborted } from '../workflow.fixture.ts';

test('the clock and the random numbers are the same in every replay, and dates do not drift', () =>
  simulated(async ({ shared, env, pass }) => {
    const views = new Set<string>();
    const plans = shared.workflow('plans', async (wf) => {
      const start = wf.now();
      const days = [];
      views.add(`${start} ${wf.random()} ${wf.random()}`);
      for (const day of [10, 20, 30]) {
        await wf.sleepUntil('due', new Date(start + day * DAY));
        await wf.step('noise', () => wf.random() + wf.now());
        days.push(Math.round((wf.now() - start) / DAY));
      }
      await wf.sleepUntil('past', 0);
      return { start, days, last: wf.random() };
    });
    const startedAtMs = env.clock.wall();
    await plans.start('a', undefined, { delayMs: DAY });
    for (let day = 0; day < 35; day += 7) {
      const worker = plans.work({ pollMs: 3_600_000 });
      await pass(7 * DAY);
      await worker.stop();
    }
    const { start, days } = await plans.result('a');
    expect([Math.round((start - startedAtMs) / DAY), days, views.size]).toEqual([1, [10, 20, 30], 1]);
    expect((await plans.replay([await plans.history('a')])).mismatches).toEqual([]);
  }));

test('each run and each restart has random numbers of its own', () =>
  simulated(async ({ shared }) => {
    const dice = shared.workflow('dice', async (wf, before: number[]) =>
      before.length < 4 ? wf.restart([...before, wf.random(), wf.random()]) : before,
    );
    dice.work();
    for (const id of 'ab') await dice.start(id, []);
    const all = [...(await dice.result('a')), ...(await dice.result('b'))];
    expect(new Set(all.filter((each) => each >= 0 && each < 1)).size).toBe(8);
  }));

test.each(['waits', 'runs a step'])('a deadline cancels and compensates a run that %s', (what) =>
  simulated(async ({ shared, pass }) => {
    const undone: string[] = [];
    const slow = shared.workflow('slow', async (wf) => {
      await wf.step('first', () => {}, { compensate: () => undone.push('first') });
      await (what === 'waits' ? wf.receive('never') : wf.step('long', untilAborted));
    });
    slow.work();
    await slow.start('s', undefined, { delayMs: 10_000, deadlineMs: 5000 });
    await pass(14_900);
    expect(undone).toEqual([]);
    await pass(200);
    expect(await slow.get('s')).toMatchObject({
      state: 'cancelled',
      error: expect.stringContaining('deadlineMs of 5000'),
    });
    expect(undone).toEqual(['first']);
  }),
);

test('a deadline takes its place among the signals while no worker is there', () =>
  simulated(async ({ shared, pass }) => {
    const waits = shared.workflow('waits', (wf) => wf.receive('go'));
    for (const id of ['early', 'late']) await waits.start(id, undefined, { deadlineMs: 10_000 });
    await waits.work().stopWhenEmpty();
    await waits.signal('early', 'go');
    await pass(20_000);
    await waits.signal('late', 'go');
    await waits.work().stopWhenEmpty();
    expect([(await waits.get('early'))!.state, (await waits.get('late'))!.state]).toEqual(['completed', 'cancelled']);
  }));

test('the deadline of a child holds across its restarts, and its parent can catch it', () =>
  simulated(async ({ shared }) => {
    const endless = shared.workflow('endless', (wf) => wf.sleep('tick', 1000).then(() => wf.restart()));
    const parent = shared.workflow('parent', (wf) =>
      wf.child('c', endless, undefined, { deadlineMs: 5500 }).catch((error: Error) => error.name),
    );
    for (const each of [endless, parent]) each.work();
    await parent.start('p');
    expect(await parent.result('p')).toBe('AbortError');
    expect(await endless.get('parent/p/c')).toMatchObject({ state: 'cancelled', restarts: 5 });
    await expect(parent.start('q', undefined, { deadlineMs: 0 })).rejects.toThrow('deadlineMs');
  }));

test('a sample of the stored timer of a deadline cancels its run', () =>
  simulated(async ({ shared, pass }) => {
    const waits = shared.workflow('waits', (wf) => wf.receive('go'));
    await waits.start('holder', undefined, { key: 'k' });
    await waits.start('late', undefined, { key: 'k', deadlineMs: 10_000 });
    const timers = shared.backend.queues!;
    const [timer] = (await timers.list('quorate/deadlines/waits', 'delayed', 1)).jobs;
    await timers.cancel('quorate/deadlines/waits', [timer!.id]);
    const data = `{"jobId":"${jobIdOf('waits', 'late')}","atMs":${timer!.runAtMs}}`;
    const sample = { id: 'a'.repeat(24), data, priority: 0, delayMs: 10_000, keyConcurrentMax: 1 };
    await timers.add('quorate/deadlines/waits', [sample as never]);
    waits.work();
    await pass(11_000);
    expect((await waits.get('late'))!.state).toBe('cancelled');
  }));

test('a deadline cancels a run or a child that still waits for its key', () =>
  simulated(async ({ shared, open, pass }) => {
    const waits = shared.workflow('waits', (wf) => wf.receive('go'));
    const parent = shared.workflow('parent', (wf) =>
      wf.child('c', waits, undefined, { key: 'k', deadlineMs: 20_000 }).catch((error: Error) => error.message),
    );
    for (const each of [waits, parent]) each.work();
    await waits.start('holder', undefined, { key: 'k' });
    await open().shared.admin.workflow('waits').start('late', undefined, { key: 'k', deadlineMs: 10_000 });
    await waits.start('patient', undefined, { key: 'k', deadlineMs: 60_000 });
    // A repeated start does not change the deadline.
    await waits.start('patient', undefined, { key: 'k', deadlineMs: 1000 });
    await pass(9900);
    expect((await waits.get('late'))!.state).toBe('queued');
    await pass(200);
    expect(await waits.get('late')).toMatchObject({ state: 'cancelled', error: expect.stringContaining('of 10000') });
    await parent.start('p');
    expect(await parent.result('p', { waitMaxMs: 21_000 })).toContain('deadlineMs of 20000');
    expect((await shared.queues()).map(({ name }) => name)).toEqual(['workflow/parent', 'workflow/waits']);
    for (const id of ['holder', 'patient']) await waits.signal(id, 'go');
    await pass(60_000);
    expect(await waits.result('patient')).toBe(true);
  }));

test('a run leaves no timer behind, however it ends and however often it is started', () =>
  simulated(async ({ shared, backend, pass }) => {
    const waits = shared.workflow('waits', (wf) => wf.receive('go'));
    const timers = async (): Promise<number> => {
      const { isPaused: _, ...counts } = await backend.queues!.counts('quorate/deadlines/waits', 100);
      return Object.values(counts).reduce((sum, count) => sum + count);
    };
    waits.work();
    for (const id of ['completed', 'cancelled', 'terminated', 'completed'])
      await waits.start(id, undefined, { key: 'k', deadlineMs: 86_400_000 });
    expect(await timers()).toBe(3);
    await waits.cancel('cancelled');
    await waits.terminate('terminated');
    await waits.signal('completed', 'go');
    await pass(1000);
    expect(await timers()).toBe(0);
  }));

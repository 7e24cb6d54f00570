import { expect, test } from 'vitest';
import { Coordinator } from '../../../coordinator.ts';
import type { Work } from '../../../runtime/handlers/work.ts';
import type { QueueSchema } from '../../queue-jobs/schema.ts';
import { DAY, simulated } from '../workflow.fixture.ts';
import { sendWithCrashes } from './start-with.fixture.ts';

test('no signal with startWith is lost or taken twice while senders and workers crash', async () => {
  const totals = { runs: 0, failures: 0, resends: 0 };
  for (let seed = 1n; seed <= 5n; seed++)
    for (const [event, count] of Object.entries(await sendWithCrashes(seed))) totals[event as 'runs'] += count;
  // A run without faults would pass trivially.
  expect(Object.entries(totals).filter(([, count]) => count === 0)).toEqual([]);
});

test('a signal that arrives during the compensations waits for the next run, for its own sender', () =>
  simulated(async ({ backend, env, pass }) => {
    let tenant = 'acme';
    const [steps, failed]: [unknown[], unknown[]] = [[], []];
    const shared = new Coordinator<never>(backend, env, undefined, {
      onWarning() {},
      context: () => ({ tenant }),
      around({ step, context }: Work, next) {
        if (step === 'work') steps.push(context);
        return next();
      },
      onFailed: ({ context }) => void failed.push(context),
    });
    const jobs = shared.workflow('jobs', async (wf, input: string) => {
      const item = await wf.receive('item');
      await wf.step('work', () => {}, { compensate: () => pass(5000) });
      if (item === 'bad') throw new Error('bad');
      return [input, item];
    });
    jobs.work();
    await jobs.signal('j', 'item', 'bad', { startWith: 'first' });
    await pass(1000);
    await expect(jobs.signal('j', 'item', 'plain')).rejects.toMatchObject({ reason: 'run-finished' });
    tenant = 'globex';
    await jobs.signal('j', 'item', 'good', { startWith: 'second' });
    await expect(jobs.result('j')).rejects.toMatchObject({ reason: 'run-failed' });
    await jobs.cancel('j');
    expect(await jobs.result('j')).toEqual(['second', 'good']);
    tenant = 'initech';
    await jobs.signal('j', 'item', 'good', { startWith: 'third' });
    expect(await jobs.result('j')).toEqual(['third', 'good']);
    expect([...new Set(steps.map((each) => Object(each).tenant))]).toEqual(['acme', 'globex', 'initech']);
    expect(failed).toEqual([{ tenant: 'acme' }]);
  }));

test('a cancelled run starts no next run, and the next run is not cancelled', () =>
  simulated(async ({ shared, pass }) => {
    const digests = shared.workflow('digests', async (wf) => {
      const item = await wf.receive('item');
      await wf.sleep('wait', 5000);
      return item;
    });
    digests.work();
    for (const item of ['a', 'b']) await digests.signal('d', 'item', item, { startWith: null });
    await pass(1000);
    await digests.cancel('d');
    await pass(10_000);
    expect(await digests.get('d')).toMatchObject({ state: 'cancelled', signals: [{ value: 'b' }] });
    await digests.signal('d', 'item', 'c', { startWith: null });
    expect(await digests.result('d')).toBe('c');
  }));

test('a signal that follows a cancellation starts the next run, although no worker has seen the cancellation', () =>
  simulated(async ({ shared, pass }) => {
    const digests = shared.workflow('digests', async (wf) => {
      const item = await wf.receive('item');
      await wf.sleep('wait', 5000);
      return item;
    });
    const worker = digests.work();
    await digests.signal('d', 'item', 'a', { startWith: null });
    await pass(1000);
    await worker.stop();
    await digests.cancel('d');
    await digests.signal('d', 'item', 'b', { startWith: null });
    digests.work();
    await pass(10_000);
    expect(await digests.get('d')).toMatchObject({ state: 'completed', result: 'b' });
  }));

test.each(['a worker', 'a sender'])('when %s begins the next run, no unreceived signal vanishes', (who) =>
  simulated(async ({ shared, pass }) => {
    const received: unknown[] = [];
    const notices = shared.workflow('notices', async (wf) => {
      const item = await wf.receive('item');
      await wf.step('send', () => void received.push(item));
      await wf.sleep('pause', 60_000);
    });
    notices.work();
    await notices.signal('ann', 'item', 1, { startWith: null });
    await notices.signal('ann', 'item', 2);
    await notices.signal('ann', 'other', 'left');
    if (who === 'a sender') await pass(100_000);
    await notices.signal('ann', 'item', 3, { startWith: null });
    await pass(who === 'a sender' ? 90_000 : 150_000);
    const actions = shared.queue('quorate/actions/workflow/notices');
    expect({ received, dead: (await actions.list('dead')).jobs }).toMatchObject({
      received: [1, 2, 3],
      dead: [{ data: { action: { signal: 'ann', name: 'other', value: 'left' } }, errorDetails: { code: 'refused' } }],
    });
    await actions.redriveAll();
    await pass(5000);
    expect((await notices.get('ann'))!.signals).toMatchObject([{ value: 'left' }]);
  }),
);

test('a failed run outlasts its retention, and is a problem, while signals wait for it', () =>
  simulated(async ({ shared, backend, pass }) => {
    const runs = shared.workflow('runs', async (wf) => Promise.reject(new Error(await wf.receive<string>('item'))));
    runs.work({ keepMs: DAY });
    for (const id of ['alone', 'early', 'early', 'late'])
      await runs.signal(id, 'item', 'broken', { startWith: null, dedupeKey: id });
    await runs.signal('early', 'item', 'next', { startWith: null });
    await pass(0.9 * DAY);
    await runs.signal('late', 'item', 'next', { startWith: null });
    await runs.signal('alone', 'item', 'broken', { startWith: null, dedupeKey: 'alone' });
    await pass(2 * DAY);
    expect((await runs.find()).runs.map(({ id }) => id).sort()).toEqual(['early', 'late']);
    expect(await shared.admin.problems()).toContainEqual(
      expect.objectContaining({ kind: 'stuck', count: 2, error: 'broken' }),
    );
    await Promise.all([runs.delete('early'), runs.cancel('late')]);
    await pass(2 * DAY);
    const marks = await backend.records.list('workflow-held/');
    expect({ runs: (await runs.find()).runs, marks }).toEqual({ runs: [], marks: [] });
  }));

test('the records and the signals of replaced runs do not count towards the limits', () =>
  simulated(async ({ shared }) => {
    const echo = shared.workflow('echo', (wf) => wf.receive('item'), { entriesMax: 8 });
    echo.work();
    for (let item = 0; item < 20; item++) {
      await echo.signal('e', 'item', item, { startWith: null });
      await echo.signal('e', 'item', -item, { startWith: null });
      expect(await echo.result('e')).toBe(-item);
    }
  }));

test('startWith is validated, and cannot replace a child', () =>
  simulated(async ({ shared }) => {
    const validate = (value: unknown) => (typeof value === 'string' ? { value } : { issues: [{ message: 'no text' }] });
    const schema: QueueSchema<string> = { '~standard': { version: 1, validate } };
    const parts = shared.workflow('parts', async (_wf, name) => name, { schema });
    const parent = shared.workflow('parent', (wf) => wf.child('c', parts, 'part'));
    // @ts-expect-error: the input is a string
    await expect(parts.signal('p', 'go', 1, { startWith: null })).rejects.toMatchObject({ reason: 'schema-mismatch' });
    await expect(parts.signal('p', 'go', 1, { startWith: '', ifRunning: true })).rejects.toThrow('not both');
    expect(await parts.get('p')).toBeUndefined();
    for (const each of [parts, parent]) each.work();
    await parent.start('p');
    await parent.result('p');
    await expect(parts.signal('parent/p/c', 'go', 1, { startWith: '' })).rejects.toMatchObject({
      reason: 'run-finished',
    });
  }));

import { expect, test } from 'vitest';
import type { StreamOptions } from '../../stream/options.ts';
import { defineWorkflow } from '../contract.ts';
import type { WorkflowScope } from '../scope.ts';
import { DAY, permanent, type Setting, simulated } from '../workflow.fixture.ts';

const HOUR = 3_600_000;

/** Declares a workflow whose function gets the bodies of its own key from `next()`. */
function declare(
  { shared }: Pick<Setting, 'shared'>,
  run: (
    next: (wanted?: string, timeoutMs?: number) => Promise<string | undefined>,
    wf: WorkflowScope,
  ) => Promise<unknown>,
  options?: StreamOptions<string>,
) {
  const events = shared.stream<string>('events', { partitions: 1, ...options });
  const runs = shared.workflow('runs', (wf) =>
    run(async (wanted, timeoutMs) => {
      const when = ({ body }: { body: string }): boolean => body === (wanted ?? body);
      return (await wf.waitFor('next', events, { key: wf.id, when, timeoutMs }))?.body;
    }, wf),
  );
  const append = (key: string, ...bodies: string[]): Promise<void> =>
    events.append(bodies.map((body) => ({ key, body })));
  return { events, runs, append };
}

test('a later call with the same name gets an event that an earlier one has passed over', () =>
  simulated(async (setting) => {
    const { runs, append } = declare(setting, async (next) => [
      await next('b'),
      await next('a'),
      await next('b', 1000),
    ]);
    await runs.start('1');
    await append('1', 'a', 'b');
    runs.work();
    expect(await runs.result('1')).toEqual(['b', 'a', undefined]);
  }));

test('an event before the timeout wins although no worker was running, and a later one does not', () =>
  simulated(async (setting) => {
    const { runs, append } = declare(setting, (next) => next(undefined, HOUR));
    await Promise.all([runs.start('early'), runs.start('late')]);
    await runs.work().stopWhenEmpty();
    await append('early', 'in time');
    await setting.pass(2 * HOUR);
    await append('late', 'too late');
    runs.work();
    expect([await runs.result('early'), await runs.result('late')]).toEqual(['in time', undefined]);
  }));

test('a worker that has never executed a wait wakes the runs of one that has stopped', () =>
  simulated(async (setting) => {
    const [first, second] = [setting.open(), setting].map((instance) => declare(instance, (next) => next()));
    await first!.runs.start('1');
    await first!.runs.work().stopWhenEmpty();
    second!.runs.work();
    await setting.pass(DAY);
    await second!.append('1', 'event');
    expect(await second!.runs.result('1', { waitMaxMs: 2000 })).toBe('event');
    await setting.pass(1000);
    expect(await setting.backend.records.list('workflow-waits/')).toEqual([]);
  }));

test('a wait outlasts the deletion of other keys and of events that it has examined', () =>
  simulated(async (setting) => {
    const { runs, events, append } = declare(setting, (next) => next('wanted'), { keepMs: HOUR });
    await runs.start('1');
    const worker = runs.work();
    for (const key of ['other', '1', 'other']) await setting.pass(1000).then(() => append(key, 'noise'));
    await setting.pass(DAY);
    await worker.stop();
    expect((await events.status())!.events).toBe(0);
    runs.work();
    await append('1', 'wanted');
    expect(await runs.result('1')).toBe('wanted');
  }));

test('a run is stuck if events were deleted before its call, until a redrive accepts that', () =>
  simulated(async (setting) => {
    const run = (next: () => Promise<unknown>, wf: WorkflowScope) => wf.sleep('pause', DAY).then(() => next());
    const { runs, append } = declare(setting, run, { keepMs: HOUR });
    await runs.start('1');
    await append('1', 'deleted');
    runs.work();
    await setting.pass(DAY + HOUR);
    await append('1', 'kept');
    await runs.redrive('1');
    await expect(runs.result('1')).rejects.toThrow(/retention has deleted.*fromStep 'next'/);
    await runs.redrive('1', { fromStep: 'next' });
    expect(await runs.result('1')).toBe('kept');
  }));

test.each(['keepMs', 'keepMaxMs'])('a waiting run is stuck if %s has deleted its event', (option) =>
  simulated(async (setting) => {
    const { runs, events, append } = declare(setting, (next) => next(undefined, 2 * DAY), { [option]: HOUR });
    await runs.start('1');
    runs.work();
    await setting.pass(1000);
    const [queue, group] = [setting.shared.queue('workflow/runs'), 'workflow/runs'];
    await (option === 'keepMs' ? queue.pause() : events.pause(group));
    await append('1', 'deleted');
    await setting.pass(DAY);
    await Promise.all([queue.resume(), events.resume(group), events.skip(group)]);
    await setting.pass(2 * DAY);
    expect(await runs.get('1')).toMatchObject({ state: 'stuck', error: expect.stringContaining('retention') });
  }),
);

test('a redriven run gets its event again', () =>
  simulated(async (setting) => {
    let isFixed = false;
    const { runs, append } = declare(setting, async (next, wf) => {
      await wf.step('reserve', () => {}, { compensate() {} });
      const body = await next();
      return wf.step('use', () => (isFixed ? body : Promise.reject(permanent('broken'))));
    });
    await runs.start('1');
    runs.work();
    await setting.pass(1000);
    await append('1', 'first', 'second');
    await expect(runs.result('1')).rejects.toMatchObject({ reason: 'run-failed' });
    isFixed = true;
    await runs.redrive('1');
    expect(await runs.result('1')).toBe('first');
  }));

test('events that do not match count towards no limit, and terminate() removes the registration', () =>
  simulated(async ({ shared, backend, pass }) => {
    const events = shared.stream('events');
    const run = (wf: WorkflowScope) => wf.waitFor('never', events, { key: 'a', when: () => false });
    const runs = shared.workflow('runs', run, { entriesMax: 4 });
    await runs.start('1');
    runs.work();
    for (let count = 0; count < 10; count++) await pass(1000).then(() => events.append([{ key: 'a', body: count }]));
    await pass(1000);
    expect((await runs.get('1'))!.state).toBe('waiting');
    await runs.terminate('1');
    expect(await backend.records.list('workflow-waits/')).toEqual([]);
  }));

test('an asynchronous when makes the run stuck instead of matching every event', () =>
  simulated(async ({ shared }) => {
    const events = shared.stream('events');
    const runs = shared.workflow('runs', (wf) => wf.waitFor('a', events, { key: 'a', when: async () => false }));
    await runs.start('1');
    await events.append([{ key: 'a', body: 1 }]);
    runs.work();
    await expect(runs.result('1')).rejects.toThrow('asynchronous when');
  }));

test('an event that cannot be decoded holds up no run that waits for another key', () =>
  simulated(async (setting) => {
    const { runs, append } = declare(setting, (next) => next());
    await runs.start('1');
    runs.work();
    await setting.pass(1000);
    const event = { id: 'broken', key: 'other', hash: 0, body: '{"$quorate":1.0,"codec":"unknown"', headers: '' };
    await setting.backend.streams.append('events', {
      id: '0'.repeat(24),
      mayRepeat: false,
      partitions: 1,
      events: [event],
    });
    await append('1', 'event');
    expect(await runs.result('1')).toBe('event');
  }));

test('an event that an async function has taken after losing a race goes to the next call', () =>
  simulated(async (setting) => {
    const { runs, append } = declare(setting, async (next, wf) => {
      await Promise.race([next(), wf.sleep('patience', 1000)]);
      await wf.sleep('pause', HOUR);
      return next();
    });
    await runs.start('1');
    runs.work();
    await setting.pass(5000);
    await append('1', 'event');
    await setting.pass(2 * HOUR);
    expect(await runs.get('1')).toMatchObject({ state: 'completed', result: 'event' });
  }));

test('a trigger needs only the contract, and its run gets the events since the one that has started it', () =>
  simulated(async (setting) => {
    const { runs, events, append } = declare(setting, (next) => next());
    const client = setting.shared.workflow(defineWorkflow('runs'));
    client.on(events, ({ key, body }) => (body === 'start' ? { start: key } : undefined));
    await append('1', 'before', 'start', 'after');
    await setting.pass(HOUR);
    runs.work();
    expect(await runs.result('1')).toBe('after');
  }));

test('a repeated cancellation of a trigger does not reach a run that has been redriven', () =>
  simulated(async (setting) => {
    const { runs, events, append } = declare(setting, (_, wf) => wf.sleep('pause', DAY));
    await runs.start('1');
    runs.work();
    runs.on(events, ({ key }) => ({ cancel: key }));
    await setting.pass(1000);
    await append('1', 'cancel');
    await expect(runs.result('1')).rejects.toMatchObject({ reason: 'run-cancelled' });
    await runs.redrive('1', { fromStep: 'pause' });
    await events.seek('runs', 'earliest');
    await setting.pass(HOUR);
    expect((await runs.get('1'))!.state).toBe('waiting');
  }));

test('a retried cancellation does not reach a run that has begun after its event', () =>
  simulated(async (setting) => {
    const { runs, events, append } = declare(setting, (_, wf) => wf.sleep('pause', DAY));
    const others = setting.shared.stream('others');
    let attempts = 0;
    runs.on(others, ({ key }) => ({ start: key }));
    runs.on(events, ({ key }) => (attempts++ === 0 ? Promise.reject(new Error('down')) : { cancel: key }));
    await append('1', 'cancel');
    await setting.pass(10);
    await others.append([{ key: '1', body: 'start' }]);
    await setting.pass(HOUR);
    expect([attempts, (await runs.get('1'))?.state]).toEqual([2, 'queued']);
  }));

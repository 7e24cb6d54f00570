import { expect, test, vi } from 'vitest';
import { Coordinator } from '../../../../coordinator.ts';
import type { FailedWork } from '../../../../runtime/handlers/work.ts';
import type { StreamOptions } from '../../../stream/options.ts';
import { defineWorkflow } from '../../definition/contract.ts';
import type { WorkflowScope } from '../../definition/scope.ts';
import { DAY, permanent, type Setting, simulated } from '../../workflow.fixture.ts';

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
    await runs.redrive('1', { afterUndone: 'keep' });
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

test.each([
  ['different keys', (index: number) => ({ key: `${index}` })],
  ['different conditions', (index: number) => ({ key: 'a', when: ({ body }: { body: unknown }) => body === index })],
  ['the same key', () => ({ key: 'a' })],
])('the lookups of concurrent calls with one name and %s grow with their number', (_, optionsOf) =>
  simulated(async ({ shared, backend }) => {
    const indexes = [...Array(60).keys()];
    const events = shared.stream('events');
    const runs = shared.workflow('runs', async (wf) => {
      const all = Promise.all(indexes.map((index) => wf.waitFor('done', events, optionsOf(index))));
      await wf.step('send', () => events.append(indexes.map((body) => ({ key: optionsOf(body).key, body }))));
      return (await all).map(({ body }) => body);
    });
    const find = vi.spyOn(backend.streams, 'find');
    await runs.start('1');
    runs.work();
    expect(await runs.result('1')).toEqual(indexes);
    expect(find.mock.calls.length).toBeLessThan(4 * indexes.length);
  }),
);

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

test.each(['start', 'startWith', 'trigger'])('a late cancellation spares a run that %s has begun after it', (way) =>
  simulated(async (setting) => {
    const { runs, events, append } = declare(setting, (_, wf) => wf.sleep('pause', DAY));
    const others = setting.shared.stream('others');
    runs.on(others, ({ key }) => ({ start: key }));
    if (way === 'startWith') await runs.start('1').then(() => runs.cancel('1'));
    await runs.start('2');
    for (const key of ['1', '2']) await append(key, 'cancel');
    await setting.pass(10);
    if (way === 'start') await runs.start('1');
    else if (way === 'startWith') await runs.signal('1', 'item', true, { startWith: null });
    else await others.append([{ key: '1', body: 'start' }]);
    await setting.pass(1000);
    await runs.on(events, ({ key }) => ({ cancel: key }), { from: 'earliest' }).stopWhenCaughtUp();
    expect([(await runs.get('1'))?.state, (await runs.get('2'))?.state]).toEqual(['queued', 'cancelled']);
  }),
);

/** Starts a run that waits for the numbers below `count` in their order, and restarts after each. */
async function startCounting({ shared }: Setting, count: number) {
  const events = shared.stream<number>('numbers', { partitions: 1 });
  const runs = shared.workflow('counting', async (wf, wanted: number): Promise<unknown> => {
    const when = ({ body }: { body: number }): boolean => wanted === count || body === wanted;
    const event = await wf.waitFor('next', events, { key: 'a', when, timeoutMs: 1000 });
    return wanted < count && event !== undefined ? wf.restart(wanted + 1) : { wanted, body: event?.body };
  });
  await runs.start('1', 0);
  return async (bodies: readonly number[]): Promise<unknown> => {
    await events.append(bodies.map((body) => ({ key: 'a', body })));
    runs.work();
    return runs.result('1');
  };
}

test('after a restart, a name gets the events that it has passed over, and none twice', () =>
  simulated(async (setting) => {
    const play = await startCounting(setting, 5);
    expect(await play([3, 1, 4, 0, 2])).toEqual({ wanted: 5 });
  }));

test.each([
  [100, -1],
  [101, undefined],
])('after %i later events and restarts, the event that was passed over is %s', (count, body) =>
  simulated(async (setting) => {
    const play = await startCounting(setting, count);
    expect(await play([-1, ...Array(count).keys()])).toEqual({ wanted: count, body });
  }),
);

test.each(['before', 'after'])('a run whose startWith came %s the end of the last does not get its event', (order) =>
  simulated(async (setting) => {
    const solved: string[] = [];
    const { runs, append } = declare(setting, async (next, wf) => {
      const line = `${await wf.receive('ticket')} ${await next()}`;
      await wf.step('record', () => void solved.push(line));
    });
    const open = (ticket: string) => runs.signal('1', 'ticket', ticket, { startWith: null });
    runs.work();
    await open('a');
    if (order === 'before') await open('b').then(() => setting.pass(1000));
    await append('1', 'first');
    if (order === 'after') await runs.result('1').then(() => open('b'));
    await setting.pass(1000);
    await append('1', 'second');
    await runs.result('1');
    expect(solved).toEqual(['a first', 'b second']);
  }),
);

test.each(['a worker is running', 'a worker starts', 'another run has joined again', 'its stream is deleted'])(
  'a waiting run gets an event after the removal of its group, if %s',
  (situation) =>
    simulated(async (setting) => {
      const { runs, events, append } = declare(setting, (next) => next());
      await runs.start('1');
      const worker = runs.work();
      await setting.pass(1000);
      if (situation === 'a worker starts') await worker.stop();
      await (situation === 'its stream is deleted' ? events.delete() : events.removeGroup('workflow/runs'));
      await append('1', 'event');
      if (situation === 'a worker starts') runs.work();
      if (situation === 'another run has joined again') await runs.start('2');
      expect(await runs.result('1', { waitMaxMs: 20_000 })).toBe('event');
    }),
);

test('a wait outlasts the removal of its group after retention has deleted what it has examined', () =>
  simulated(async (setting) => {
    const { runs, events, append } = declare(setting, (next) => next('wanted'), { keepMs: HOUR });
    await runs.start('1');
    await append('1', 'noise');
    runs.work();
    await setting.pass(DAY);
    await events.removeGroup('workflow/runs');
    await append('1', 'wanted');
    expect(await runs.result('1', { waitMaxMs: 20_000 })).toBe('wanted');
  }));

test('the group of a workflow without waiting runs stays removed', () =>
  simulated(async (setting) => {
    const { runs, events, append } = declare(setting, (next) => next());
    await runs.start('1');
    runs.work();
    await setting.pass(1000);
    await append('1', 'event');
    await runs.result('1');
    await events.removeGroup('workflow/runs');
    await setting.pass(HOUR);
    expect([await events.groups(), await setting.backend.records.list('workflow-streams/')]).toEqual([[], []]);
  }));

test('onFailed gets the error of a when, and hears once of a trigger that is refused', () =>
  simulated(async ({ backend, env, pass }) => {
    const failures: FailedWork[] = [];
    const shared = new Coordinator(backend, env, undefined, {
      onWarning() {},
      onFailed: (work) => failures.push(work),
    });
    const error = new TypeError('broken');
    const when = (): never => {
      throw error;
    };
    const events = shared.stream('events');
    const runs = shared.workflow('runs', (wf) => wf.waitFor('a', events, { key: 'a', when }));
    await runs.start('1');
    await events.append([{ key: 'a', body: 1 }]);
    runs.work();
    await pass(1000);
    await events.consume('runs', () => {}).stopWhenCaughtUp();
    runs.on(events, () => {});
    await pass(HOUR);
    expect(failures).toMatchObject([
      { kind: 'workflow', id: '1', state: 'stuck' },
      { kind: 'stream', name: 'events', group: 'runs', state: 'stuck', error: { code: 'invalid-argument' } },
    ]);
    expect(failures[0]!.error).toBe(error);
  }));

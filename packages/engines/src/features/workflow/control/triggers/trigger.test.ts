import { expect, test } from 'vitest';
import { memoryOf } from '../../../../runtime/process/memory.ts';
import { DAY, type Setting, simulated } from '../../workflow.fixture.ts';
import type { WorkflowTriggerAction } from './run-actions.ts';

type Actions = WorkflowTriggerAction | WorkflowTriggerAction[];

/** Declares a workflow that returns its first signal, and triggers whose events are their actions. */
function declare({ shared, pass }: Setting) {
  const runs = shared.workflow('runs', (wf, _: unknown) => wf.receive('item', { timeoutMs: 10_000 }));
  const stored = shared.queue<{ action: unknown }>('quorate/actions/workflow/runs');
  const stream = (name: string) => shared.stream<Actions>(name, { partitions: 2 });
  runs.work();
  return {
    runs,
    stored,
    stream,
    trigger: (name: string) => runs.on(stream(name), ({ body }) => body),
    append: (name: string, ...bodies: Actions[]) =>
      stream(name)
        .append(bodies.map((body) => ({ key: 'key', body })))
        .then(() => pass(1000)),
    refused: async () => (await stored.list('dead')).jobs.map(({ data }) => data.action),
  };
}

test('an event that starts a finished run is a problem, unless it came before the end or ignores a used id', () =>
  simulated(async (setting) => {
    const { runs, stored, stream, trigger, append, refused } = declare(setting);
    trigger('events');
    await append('events', { start: 'a' }, { start: 'a' });
    await append('events', { signal: 'a', name: 'item', value: 1 });
    await append('events', { start: 'a', input: 2, whenUsed: 'ignore' }, { start: 'a', priority: 3 });
    await stream('events').seek('runs', 'earliest');
    await setting.pass(5000);
    expect(await refused()).toEqual([{ start: 'a', priority: 3 }]);
    expect(await setting.shared.admin.problems()).toMatchObject([
      { feature: 'workflow', name: 'runs', part: 'actions', kind: 'dead-letters', count: 1 },
    ]);
    await runs.delete('a');
    await stored.redriveAll();
    await setting.pass(2000);
    expect({ state: (await runs.get('a'))?.state, refused: await refused() }).toEqual({
      state: 'waiting',
      refused: [],
    });
  }));

test('an action applies to a run that an earlier action of its event has started, and not a later one', () =>
  simulated(async (setting) => {
    const { runs, stream, trigger, append, refused } = declare(setting);
    trigger('events');
    await append('events', [{ cancel: 'a' }, { start: 'a' }, { start: 'b' }, { cancel: 'b' }]);
    await stream('events').seek('runs', 'earliest');
    await setting.pass(2000);
    const states = [(await runs.get('a'))?.state, (await runs.get('b'))?.state];
    expect({ states, refused: await refused() }).toEqual({ states: ['waiting', 'cancelled'], refused: [] });
  }));

test('a run that startWith has begun belongs to its event, so the next event cancels it', () =>
  simulated(async (setting) => {
    const { runs, stream, trigger, append, refused } = declare(setting);
    const signal = { signal: 'a', name: 'other', startWith: 'input', tags: ['tag'] };
    const first = trigger('events');
    await append('events', { start: 'b' }, { cancel: 'b' });
    await first.stop();
    await append('events', signal, { cancel: 'a' }, { ...signal, signal: 'b', tags: [] }, { cancel: 'b' });
    trigger('events');
    await setting.pass(2000);
    await stream('events').seek('runs', 'earliest');
    await setting.pass(2000);
    expect([await runs.get('a'), await runs.get('b'), await refused()]).toMatchObject([
      { state: 'cancelled', input: 'input', tags: ['tag'], trigger: { position: 3 } },
      { state: 'cancelled', input: 'input', trigger: { position: 5 } },
      [],
    ]);
  }));

test('a signal that has waited for a day reaches its run before a short timeout', () =>
  simulated(async (setting) => {
    const { runs, stream, trigger, append } = declare(setting);
    for (const name of ['orders', 'payments']) trigger(name);
    await setting.pass(1000);
    await stream('orders').pause('runs');
    await append('orders', { start: 'a' });
    await append('payments', { signal: 'a', name: 'item', value: 'paid' });
    await setting.pass(DAY + 20_000);
    await stream('orders').resume('runs');
    await setting.pass(30_000);
    expect(await runs.result('a')).toBe('paid');
  }));

test('an early action does not wait for a trigger whose group was removed', () =>
  simulated(async (setting) => {
    const { stream, trigger, append, refused } = declare(setting);
    await trigger('orders').stopWhenCaughtUp();
    trigger('payments');
    await append('orders', { start: 'a' });
    await append('payments', { signal: 'a', name: 'item' });
    await setting.pass(120_000);
    expect(await refused()).toEqual([]);
    await stream('orders').removeGroup('runs');
    await setting.pass(120_000);
    expect(await refused()).toEqual([{ signal: 'a', name: 'item' }]);
    expect(await setting.backend.records.list('workflow-triggers/')).toHaveLength(1);
  }));

test('a new trigger warns once of the events that it leaves out', () =>
  simulated(async (setting) => {
    const { trigger, append } = declare(setting);
    await append('events', { start: 'a' }, { start: 'b' });
    for (let starts = 0; starts < 2; starts++) await trigger('events').stopWhenCaughtUp();
    expect(setting.warnings).toEqual([expect.stringContaining('leaves out 2 earlier events')]);
  }));

test('a trigger stores the jobs of a batch in parts that follow the heap', () =>
  simulated(async ({ shared, env }) => {
    const [events, jobs] = [shared.stream('events'), shared.queue('jobs')];
    const data = 'x'.repeat(1_000_000);
    const fitting = Math.ceil(memoryOf(env).calls.maxBytes / 64 / data.length);
    await events.append(Array.from({ length: fitting + 1 }, (_, body) => ({ key: 'a', body })));
    let storedBeforeLast = 0;
    const decide = async () => {
      storedBeforeLast = (await jobs.counts()).waiting;
      return { data };
    };
    await jobs.on(events, decide, { from: 'earliest' }).stopWhenCaughtUp();
    expect([storedBeforeLast, (await jobs.counts()).waiting]).toEqual([fitting, fitting + 1]);
  }));

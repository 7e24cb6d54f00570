/** Which events go to `waitFor` calls with different names. */
import { expect, test, vi } from 'vitest';
import type { WorkflowScope } from '../../definition/scope.ts';
import { type Setting, simulated } from '../../workflow.fixture.ts';

type Next = (name: string, wanted?: string) => Promise<string>;

/** Starts a run, and returns a function that appends events and then lets a new worker replay the run. */
async function started(
  { open, pass }: Setting,
  run: (next: Next, wf: WorkflowScope, input: unknown) => Promise<unknown>,
) {
  const { shared } = open();
  const events = shared.stream<string>('events');
  const runs = shared.workflow('runs', (wf, input: unknown) => {
    const next: Next = (name, wanted = '') =>
      wf.waitFor(name, events, { key: wf.id, when: ({ body }) => body.startsWith(wanted) }).then(({ body }) => body);
    return run(next, wf, input);
  });
  await runs.start('1', null);
  return async (...bodies: string[]) => {
    await events.append(bodies.map((body) => ({ key: '1', body })));
    const worker = runs.work();
    await pass(5000);
    await worker.stop();
    return (await runs.get('1'))!;
  };
}

const instalments = async (next: Next): Promise<string[]> => [await next('1'), await next('2'), await next('3')];

test('a call skips the events that the run had received under other names, and shows such a match', () =>
  simulated(async (setting) => {
    const append = await started(setting, instalments);
    expect((await append('a')).steps).toMatchObject([
      { state: 'done' },
      { state: 'waiting', event: { passedOver: 1 } },
    ]);
    expect((await append('b', 'c')).result).toEqual(['a', 'b', 'c']);
  }));

test('a call gets an event that earlier calls have not matched, and shows none that it would not match itself', () =>
  simulated(async (setting) => {
    const append = await started(setting, async (next) => [
      await next('1', 'b'),
      await next('2'),
      await next('3', 'c'),
    ]);
    expect((await append('a', 'b')).steps.at(-1)!.event).toEqual({ stream: 'events', key: '1' });
    expect((await append('c')).result).toEqual(['b', 'a', 'c']);
  }));

test('calls with different names that wait at the same time get the same event, also after a replay', () =>
  simulated(async (setting) => {
    const append = await started(setting, async (next) => {
      const [first, second] = [next('1'), next('2')];
      return Promise.all([first.then(() => next('3')), first, second]);
    });
    await append('a');
    expect((await append('b')).result).toEqual(['b', 'a', 'a']);
  }));

test('a restart remembers the events of all names', () =>
  simulated(async (setting) => {
    const append = await started(setting, async (next, wf, first) =>
      first === null ? wf.restart(await next('1', 'b')) : [first, await next('2'), await next('3')],
    );
    await append('a', 'b');
    expect((await append('c')).result).toEqual(['b', 'a', 'c']);
  }));

test('an event that the loser of a race has given back goes to a call with another name too', () =>
  simulated(async (setting) => {
    const append = await started(setting, async (next, wf) => {
      await Promise.race([(async () => await next('1'))(), wf.sleep('wait', 100)]);
      await wf.sleep('rest', 7000);
      return Promise.all([next('1'), next('2')]);
    });
    await append();
    expect((await append('a')).result).toEqual(['a', 'a']);
  }));

test('a run that an earlier release has stored keeps its names apart', () =>
  simulated(async (setting) => {
    const queues = setting.backend.queues!;
    const add = queues.add.bind(queues);
    vi.spyOn(queues, 'add').mockImplementation((queue, jobs, ...rest) =>
      add(
        queue,
        jobs.map((job) => ({ ...job, data: job.data.replace(',"eventsOnce":true', '') })),
        ...rest,
      ),
    );
    const append = await started(setting, instalments);
    expect((await append('a')).result).toEqual(['a', 'a', 'a']);
  }));

import { expect, test, vi } from 'vitest';
import type { ListEnd } from '../../ports/journal-store.ts';
import { type Setting, simulated } from './workflow.fixture.ts';

/** Makes claims answer as they do on PostgreSQL, after `delayMs`. Returns spies on the worker's requests. */
function withLists({ backend: { queues }, pass }: Setting, delayMs: number) {
  const exchange = queues.exchange.bind(queues);
  const load = queues.load!.bind(queues);
  const exchanges = vi.spyOn(queues, 'exchange').mockImplementation(async (queue, settlements, claim) => {
    const response = await exchange(queue, settlements, claim);
    const endOf = async (id: string, list: 'journal' | 'inbox'): Promise<ListEnd> => {
      const records = (await load(queue, [{ id, list, from: 0 }])).records[0]!;
      return { length: records.length, last: records.at(-1) };
    };
    const jobs = [];
    for (const job of response.jobs) {
      const journal = await endOf(job.id, 'journal');
      jobs.push({ ...job, lists: { journal, inbox: await endOf(job.id, 'inbox'), isWithoutKeyJobs: true } });
    }
    if (jobs.length > 0) await pass(delayMs);
    return { ...response, jobs, isDrained: claim !== undefined && jobs.length < claim.limit };
  });
  return { exchanges, loads: vi.spyOn(queues, 'load') };
}

test('a run starts and receives a signal without a read, and one claim finds it', () =>
  simulated(async (setting) => {
    const { shared, pass } = setting;
    const { exchanges, loads } = withLists(setting, 1);
    const echo = shared.workflow('echo', (wf) => wf.receive('go'));
    echo.work();
    await echo.start('e');
    await pass(100);
    exchanges.mockClear();
    await echo.signal('e', 'go', 7);
    await pass(100);
    expect(await echo.result('e')).toBe(7);
    expect(loads).not.toHaveBeenCalled();
    expect(exchanges.mock.calls.map(([, settlements]) => settlements.length)).toEqual([0, 1]);
  }));

test('a run with several new signals reads them all', () =>
  simulated(async (setting) => {
    withLists(setting, 1);
    const pair = setting.shared.workflow('pair', async (wf) => [await wf.receive('go'), await wf.receive('go')]);
    await pair.start('p');
    for (const value of [1, 2]) await pair.signal('p', 'go', value);
    pair.work();
    expect(await pair.result('p')).toEqual([1, 2]);
  }));

test('a run that begins long after its claim takes no step if it has been cancelled meanwhile', () =>
  simulated(async (setting) => {
    const { shared, open, pass } = setting;
    withLists(setting, 100);
    const step = vi.fn();
    const late = shared.workflow('late', (wf) => wf.step('step', step));
    await late.start('l');
    late.work();
    await pass(50);
    await open().shared.admin.workflow('late').cancel('l');
    await expect(late.result('l')).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect(step).not.toHaveBeenCalled();
  }));

test('stopWhenEmpty() finishes the runs of a claim that has drained the queue', () =>
  simulated(async (setting) => {
    withLists(setting, 1);
    const steps = setting.shared.workflow('steps', async (wf) => {
      for (const name of ['a', 'b']) await wf.step(name, () => setting.pass(5));
    });
    await steps.start('s');
    await steps.work().stopWhenEmpty();
    expect(await steps.get('s')).toMatchObject({ state: 'completed' });
  }));

import { expect, test, vi } from 'vitest';
import { payloadDigestOf } from '../../queue/results.ts';
import { type Setting, simulated } from '../workflow.fixture.ts';

/** Makes claims answer as they do on PostgreSQL, after `delayMs`. Returns spies on the worker's requests. */
function withLists({ backend: { queues }, pass }: Setting, delayMs: number) {
  const exchange = queues.exchange.bind(queues);
  const exchanges = vi.spyOn(queues, 'exchange').mockImplementation(async (queue, settlements, claim) => {
    const response = await exchange(queue, settlements, claim);
    const jobs = response.jobs.map((job) => ({ ...job, lists: job.lists && { ...job.lists, isWithoutKeyJobs: true } }));
    if (jobs.length > 0) await pass(delayMs);
    return { ...response, jobs, isDrained: claim !== undefined && jobs.length < claim.limit };
  });
  return { exchanges, loads: vi.spyOn(queues, 'load'), appends: vi.spyOn(queues, 'append') };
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

test('a run needs no read after a slow claim, and no write before it waits', () =>
  simulated(async (setting) => {
    const { loads, appends } = withLists(setting, 100);
    const echo = setting.shared.workflow('echo', (wf) => wf.receive('go', { timeoutMs: 60_000 }));
    await echo.start('e');
    echo.work();
    await setting.pass(1000);
    expect([loads.mock.calls, appends.mock.calls]).toEqual([[], []]);
    expect(await echo.get('e')).toMatchObject({ state: 'waiting', steps: [{ name: 'go' }] });
  }));

test('a run whose release is lost with its record waits again', () =>
  simulated(async ({ shared, backend: { queues }, pass }) => {
    const exchange = queues.exchange.bind(queues);
    let lost = 0;
    vi.spyOn(queues, 'exchange').mockImplementation((queue, settlements, claim) => {
      const carries = settlements.some((each) => each.kind === 'release' && each.record !== undefined);
      return exchange(queue, carries && lost++ === 0 ? [] : settlements, claim);
    });
    const nap = shared.workflow('nap', (wf) => wf.sleep('nap', 500));
    nap.work({ ttlMs: 1000 });
    await nap.start('n');
    await pass(5000);
    expect([lost, await nap.get('n')]).toMatchObject([2, { state: 'completed', steps: [{ name: 'nap' }] }]);
  }));

test('a run that has waited for a slot takes no step if it has been cancelled meanwhile', () =>
  simulated(async (setting) => {
    const { shared, open, pass } = setting;
    withLists(setting, 1);
    const begun: number[] = [];
    const naps = shared.workflow('naps', (wf, ms: number) =>
      wf.step('step', () => {
        begun.push(ms);
        return pass(ms);
      }),
    );
    // The quick runs make the worker claim ahead.
    for (const [id, ms] of [...Array(20).fill(0), 100, 1].entries()) await naps.start(`${id}`, ms);
    naps.work({ concurrentMax: 1 });
    await pass(60);
    expect([begun.at(-1), (await naps.get('21'))?.state]).toEqual([100, 'running']);
    await open().shared.admin.workflow('naps').cancel('21');
    await expect(naps.result('21')).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect(begun.at(-1)).toBe(100);
  }));

test.each([
  ['its own', true],
  ['an earlier', false],
])('result() checks whether an announced result is that of %s run', (_, isOwn) =>
  simulated(async ({ shared, backend: { queues }, pass }) => {
    const echo = shared.workflow('echo', (wf) => wf.receive('go'));
    await echo.start('e');
    const [job] = (await queues.list('workflow/echo', 'waiting', 1)).jobs;
    vi.spyOn(queues, 'endings').mockImplementation(async function* () {
      yield undefined;
      await pass(5);
      yield [{ id: job!.id, payloadDigest: payloadDigestOf(job!.data + (isOwn ? '' : ' '))!, result: '7' }];
    });
    const outcome = await echo.result('e', { waitMaxMs: 100 }).catch((error) => error.code);
    expect(outcome).toBe(isOwn ? 7 : 'timed-out');
  }),
);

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

/** Counts requests in sequence. Each takes the same virtual time, so the time of a call is their number. */
import { expect, test } from 'vitest';
import { type Setting, simulated } from '../workflow.fixture.ts';

const TRIP_MS = 10;

function delay({ pass }: Setting, port: object, ...methods: string[]): void {
  for (const method of methods) {
    const send = Reflect.get(port, method).bind(port);
    Reflect.set(port, method, (...parameters: unknown[]) => pass(TRIP_MS).then(() => send(...parameters)));
  }
}

test('a step with a permit takes two round trips, and does not wait in line behind the step before it', () =>
  simulated(async (setting) => {
    const { env, shared, backend } = setting;
    delay(setting, backend.leases, 'acquire', 'release');
    delay(setting, backend.queues, 'append');
    const steps = shared.workflow('steps', async (wf, count: number) => {
      const times: number[] = [];
      while (times.length < count)
        times.push(await wf.step('call', () => env.clock.monotonic(), { concurrencyKey: 'acme' }));
      return times.slice(1).map((atMs, index) => Math.round((atMs - times[index]!) / TRIP_MS));
    });
    steps.work();
    await steps.start('quick', 4);
    expect(await steps.result('quick')).toEqual([2, 2, 2]);
    // The release now ends after the journal's write.
    delay(setting, backend.leases, 'release');
    await steps.start('slow', 4);
    expect(await steps.result('slow')).toEqual([3, 3, 3]);
    expect(await backend.leases.held('semaphore/')).toEqual([]);
  }));

test('a request with a dedupeKey reaches its run in three round trips, and a repeat is answered in two', () =>
  simulated(async (setting) => {
    const { env, shared, backend, open, pass } = setting;
    const echo = shared.workflow('echo', async (wf) => {
      const request = await wf.request('ask');
      await request.reply(request.value);
      await wf.receive('end');
    });
    const worker = echo.work();
    await echo.start('e');
    await pass(100);
    const caller = open().shared.workflow(echo.name, async () => {});
    delay(setting, backend.queues, 'get', 'load', 'post');
    delay(setting, backend.records, 'getEach');
    let startedAt = env.clock.monotonic();
    const trips = (): number => Math.round((env.clock.monotonic() - startedAt) / TRIP_MS);
    const post = backend.queues.post.bind(backend.queues);
    const posted: number[] = [];
    backend.queues.post = (...parameters) => post(...parameters).finally(() => posted.push(trips()));
    expect(await caller.request('e', 'ask', 7, { dedupeKey: 'k' })).toBe(7);
    await worker.stop();
    startedAt = env.clock.monotonic();
    expect(await caller.request('e', 'ask', 7, { dedupeKey: 'k' })).toBe(7);
    expect([posted, trips()]).toEqual([[3], 2]);
  }));

/** What holds for claims that wait in the server, whichever server it is. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { QueueWorkOptions } from '@quorate/engines';
import { TcpLink } from '@quorate/engines/conformance';
import { type TestContext, test, vi } from 'vitest';
import type { StallServer } from '../crashes/stalls.fixture.ts';
import { HOUR_MS, WAIT } from './queue-store.fixture.ts';

export interface WaitingServer extends Pick<StallServer, 'open'> {
  address(): { readonly host: string; readonly port: number };
  /** The number of claims that wait in the server. */
  waiting(): Promise<number>;
}

let scenes = 0;

async function setUp(server: WaitingServer, { expect, onTestFinished }: TestContext) {
  const name = `waits-${++scenes}`;
  const start = async () => {
    const link = await TcpLink.open(server.address());
    const { shared, close } = await server.open(link.port);
    onTestFinished(async () => {
      link.set('pass');
      await shared.close().finally(close);
      await link.close();
    });
    return { link, shared, queue: shared.queue<number, number>(name) };
  };
  const untilWaiting = (count: number) => vi.waitFor(async () => expect(await server.waiting()).toBe(count), WAIT);
  /** Starts a worker that does not poll, in a process of its own. */
  const work = async (options: QueueWorkOptions<number, number> = {}) => {
    const process = await start();
    const ran: number[] = [];
    const worker = process.queue.work(({ data }) => ran.push(data), { pollMs: HOUR_MS, ...options });
    return { ...process, ran, worker };
  };
  const { queue, shared } = await start();
  /** Cuts off an idle worker so that it has been given the job. A slow machine can miss the time for that. */
  const giveToStalled = async (options?: QueueWorkOptions<number, number>) => {
    const idle = await work(options);
    for (;;) {
      await untilWaiting(1);
      idle.link.set('hold');
      const id = await queue.add(1);
      if ((await queue.get(id))!.state === 'running') return { ...idle, id };
      await queue.cancel(id);
      idle.link.set('pass');
    }
  };
  return { name, queue, shared, start, work, untilWaiting, giveToStalled };
}

export function testWaitingClaims(server: WaitingServer): void {
  test('jobs of every kind reach idle workers once each, and stopping ends their claims', async (context) => {
    const { queue, work, untilWaiting } = await setUp(server, context);
    const workers = [await work({ concurrentMax: 1 }), await work({ concurrentMax: 1 })];
    for (const [data, options] of [{}, { priority: 5 }, { key: 'k' }, { delayMs: 30 }, { dedupeKey: 'd' }].entries()) {
      await untilWaiting(2);
      await queue.result(await queue.add(data, options));
    }
    await untilWaiting(2);
    const ids = await queue.addMany([5, 6, 7].map((data) => ({ data })));
    await Promise.all(ids.map((id) => queue.result(id)));
    context.expect(workers.flatMap(({ ran }) => ran).sort()).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
    await untilWaiting(2);
    await Promise.all(workers.map(({ worker }) => worker.stop()));
    context.expect(await server.waiting()).toBe(0);
  });

  test('a paused queue gives no job to a waiting claim', async (context) => {
    const { queue, work, untilWaiting } = await setUp(server, context);
    await work();
    await untilWaiting(1);
    await queue.pause();
    const id = await queue.add(1);
    context.expect(await queue.get(id)).toMatchObject({ state: 'waiting' });
    await queue.resume();
    await queue.result(id);
  });

  test('a stopping worker returns a job that is on its way to it', async (context) => {
    const { queue, giveToStalled } = await setUp(server, context);
    const { id, link, worker, ran } = await giveToStalled();
    const stopped = worker.stop();
    link.set('pass');
    await stopped;
    context.expect(ran).toEqual([]);
    context.expect(await queue.get(id)).toMatchObject({ state: 'waiting', attempts: 0 });
  });

  test('a job whose delivery is lost runs before its claim expires', async (context) => {
    const { queue, giveToStalled } = await setUp(server, context);
    const { id, link } = await giveToStalled({ ttlMs: HOUR_MS });
    link.set('cut');
    link.set('pass');
    await queue.result(id);
    context.expect(await queue.get(id)).toMatchObject({ attempts: 1, crashes: 0 });
  });

  test('a stalled worker delays a job by one claim, does not use up its attempts, and never starts it', async (context) => {
    const { queue, work, giveToStalled } = await setUp(server, context);
    const options = { ttlMs: 1000, attemptsMax: 1 };
    const { id, link, worker, ran } = await giveToStalled(options);
    const other = await work(options);
    await queue.result(id);
    link.set('pass');
    await worker.stop();
    context.expect([ran, other.ran]).toEqual([[], [1]]);
  });

  test('a worker that has been cut off for more than a second is given no job', async (context) => {
    const { queue, work, untilWaiting } = await setUp(server, context);
    const { link } = await work();
    await untilWaiting(1);
    link.set('hold');
    await sleep(1500);
    context.expect(await queue.get(await queue.add(1))).toMatchObject({ state: 'waiting' });
  });

  test('a suspect is given to no waiting claim, and still runs', async (context) => {
    const { name, queue, shared, work, untilWaiting } = await setUp(server, context);
    const store = shared.backend.queues!;
    const id = await queue.add(1);
    const claim = { claimId: 'c'.repeat(24), isRepeat: false, limit: 1, ttlMs: 0, acceptsSuspect: true };
    const expire = () => store.maintain(name, { keepMs: HOUR_MS, keepDeadMs: HOUR_MS });
    await store.exchange(name, [], claim);
    await expire();
    await store.exchange(name, [], { ...claim, ttlMs: HOUR_MS });
    const { link } = await work({ concurrentMax: 1 });
    await untilWaiting(1);
    link.set('hold');
    await store.extend(name, [{ id, claimId: claim.claimId }], 0);
    await expire();
    context.expect(await store.get(name, [id])).toMatchObject([{ state: 'waiting', crashes: 2 }]);
    link.set('pass');
    await queue.result(id);
  });

  test('a run goes only to a worker with its version, and sees the signals that wake it', async (context) => {
    const { name, shared, start, untilWaiting } = await setUp(server, context);
    const declare = (on: typeof shared, version: number) =>
      on.workflow<string, string>(
        `${name}-run`,
        async (wf, input) => `${version} ${input} ${await wf.receive('go')} ${await wf.receive('go')}`,
        { version },
      );
    for (const version of [1, 2]) declare((await start()).shared, version).work({ pollMs: HOUR_MS });
    const workflow = declare(shared, 2);
    const long = 'x'.repeat(3000);
    for (const [id, input] of ['short', long].entries()) {
      await untilWaiting(2);
      await workflow.start(`${id}`, input);
      for (const value of ['a', long]) {
        await vi.waitFor(async () => context.expect((await workflow.get(`${id}`))!.state).toBe('waiting'), WAIT);
        await untilWaiting(2);
        await workflow.signal(`${id}`, 'go', value);
      }
      context.expect(await workflow.result(`${id}`)).toBe(`2 ${input} a ${long}`);
    }
  });

  test('the workers of a process with many queues do not wait in the server', async (context) => {
    const { name, shared } = await setUp(server, context);
    const queues = Array.from({ length: 5 }, (_, n) => shared.queue(`${name}-${n}`));
    for (const queue of queues) queue.work(() => {});
    for (const queue of queues) await queue.result(await queue.add(1));
    context.expect(await server.waiting()).toBe(0);
  });
}

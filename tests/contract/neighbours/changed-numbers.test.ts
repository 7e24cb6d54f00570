/** Changing a number does not forget the past. The conformance suite checks a changed `max` on every backend. */
import type { Coordinator } from '@quorate/engines';
import { type Sandbox, sandbox } from '@quorate/engines/testing';
import { expect, test } from 'vitest';

const HOUR_MS = 3_600_000;
const windowMs = 6 * HOUR_MS;
const CALLS = 12;

/** Each tries to admit `CALLS` units of work under this `max`, and returns how many were admitted. */
type Feature = (shared: Coordinator, max: number, world: Sandbox) => Promise<number>;

const limited =
  (scale: (max: number) => number, amount: number, key?: string): Feature =>
  async (shared, max) => {
    const limit = shared.limit('limit', { max: scale(max), windowMs });
    let admitted = 0;
    for (let n = 0; n < CALLS; n++) admitted += Number((await limit.tryAcquire({ amount, key })).taken);
    return admitted;
  };

const queued =
  (option: 'queueRateLimit' | 'keyRateLimit'): Feature =>
  async (shared, max, world) => {
    const queue = shared.queue('queue');
    let admitted = 0;
    await queue.cancelAll({ key: 'key' });
    await queue.addMany(Array.from({ length: CALLS }, () => ({ data: 1, key: 'key' })));
    queue.work(() => void admitted++, { [option]: { max, windowMs } });
    await world.advance(5000);
    return admitted;
  };

const FEATURES: Record<string, Feature> = {
  'a limit': limited((max) => max, 1),
  'a key of a limit': limited((max) => max, 1, 'customer'),
  'a limit that becomes too large for an exact window': limited((max) => 2000 * max, 2000),
  queueRateLimit: queued('queueRateLimit'),
  keyRateLimit: queued('keyRateLimit'),
  async "a step's rateLimit"(shared, max, world) {
    const rateLimit = shared.limit('limit', { max, windowMs });
    let admitted = 0;
    const workflow = shared.workflow('workflow', (wf) => wf.step('step', () => void admitted++, { rateLimit }));
    await workflow.cancelAll({ since: new Date(0) });
    workflow.work();
    for (let n = 0; n < CALLS; n++) await workflow.start(`${world.now().getTime()} ${n}`);
    await world.advance(5000);
    return admitted;
  },
};

test.each(Object.keys(FEATURES))(
  '%s counts the calls under an earlier max until their window has passed',
  async (name) => {
    await using world = sandbox({ ioMaxMs: 0 });
    const admitted: number[] = [];
    const deploy = async (max: number, thenMs: number): Promise<void> => {
      const shared = world.instance({ onWarning() {} });
      admitted.push(await FEATURES[name]!(shared, max, world));
      await world.result(shared.close());
      await world.advance(thenMs);
    };
    await deploy(4, HOUR_MS);
    await deploy(2, HOUR_MS);
    await deploy(7, HOUR_MS);
    await deploy(4, windowMs + HOUR_MS);
    await deploy(5, 0);
    expect(admitted).toEqual([4, 0, 3, 0, 5]);
  },
);

test('the processes of a rolling deployment count the calls of each other', async () => {
  await using world = sandbox({ ioMaxMs: 0 });
  const [before, after] = [10, 12].map((max) => world.instance().limit('limit', { max, windowMs }));
  await before!.acquire({ amount: 3 });
  await after!.acquire({ amount: 4 });
  await world.advance(120_000);
  // A process reads the record again in the background.
  await before!.acquire();
  await world.advance(1000);
  expect([await before!.remaining(), await after!.remaining()]).toEqual([2, 4]);
});

test('a quota per minute that is lowered admits no more than before', async () => {
  await using world = sandbox({ ioMaxMs: 0 });
  const [before, after] = [100, 50].map((max) => world.instance().limit('limit', { max, windowMs: 60_000 }));
  await before!.acquire({ amount: 100 });
  await world.advance(10_000);
  const soon = await after!.tryAcquire();
  await world.advance(51_000);
  const later = await after!.tryAcquire({ amount: 50 });
  expect({ soon: soon.taken, later: later.taken }).toEqual({ soon: false, later: true });
});

test('reset() also clears the calls under an earlier max', async () => {
  await using world = sandbox({ ioMaxMs: 0 });
  const [before, after] = [10, 5].map((max) => world.instance().limit('limit', { max, windowMs }));
  await before!.acquire({ key: 'customer', amount: 10 });
  await after!.reset({ key: 'customer' });
  expect(await after!.tryAcquire({ key: 'customer' })).toMatchObject({ taken: true, remaining: 4 });
});

test('a semaphore counts the holders under an earlier size', async () => {
  await using world = sandbox({ ioMaxMs: 0 });
  const [before, after] = [2, 3].map((size) => world.instance().semaphore('semaphore', { size }));
  const permits = [];
  for (const semaphore of [before, before, after, after]) permits.push(await semaphore!.tryAcquire());
  expect(permits.map(Boolean)).toEqual([true, true, true, false]);
});

test('a job keeps its failures when attemptsMax changes', async () => {
  await using world = sandbox({ ioMaxMs: 0 });
  const id = await world.instance().queue('queue').add(1);
  let attempts = 0;
  for (const [attemptsMax, runsMs] of [
    [20, 2500],
    [4, 60_000],
  ] as const) {
    const queue = world.instance({ onWarning() {} }).queue('queue');
    const fail = (): Promise<never> => Promise.reject(new Error(`attempt ${++attempts}`));
    const worker = queue.work(fail, { attemptsMax, retryDelayMs: () => 1000 });
    await world.advance(runsMs);
    await world.result(worker.stop());
  }
  expect({ attempts, state: (await world.instance().queue('queue').get(id))?.state }).toEqual({
    attempts: 4,
    state: 'dead',
  });
});

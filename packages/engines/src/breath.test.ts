import { expect, onTestFinished, test, vi } from 'vitest';
import { Coordinator } from './coordinator.ts';
import { MemoryEngine } from './memory/memory-engine.ts';
import { ownEnv } from './own-env.ts';

const KEYS = [...'abcdefgh'];

type Begin = (shared: Coordinator, work: () => void) => Promise<unknown>;

const deliveries: Begin = async (shared, work) => {
  await shared.outbox().send(undefined, ...KEYS.map((key) => ({ key, body: 0 })));
  void shared.outbox().relay(work);
};
const steps: Begin = (shared, run) => {
  const sagas = shared.sagas('orders', [{ name: 'print', run }]);
  return Promise.all(KEYS.map((id) => sagas.run(id, 0)));
};
const jobs: Begin = (shared, work) =>
  Promise.all(KEYS.map(async (name) => (await shared.job(name, { everyMs: 1e10 }, work)).runNow()));

const locks: Begin = (shared, work) => Promise.all(KEYS.map((name) => shared.lock(name).run(work)));
const onces: Begin = (shared, work) => Promise.all(KEYS.map((key) => shared.once(key, work)));

function onServer(): Coordinator {
  return new Coordinator<never>(
    Object.defineProperty(new MemoryEngine(ownEnv()), 'name', { value: 'server' }),
    ownEnv(),
  );
}

const compute = (): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 25);

test.each([deliveries, steps, jobs, locks, onces])('timers have a turn between $name that compute', async (begin) => {
  await using shared = onServer();
  using _uptime = vi.spyOn(process, 'uptime').mockReturnValue(3600);
  let ticks = 0;
  const ticking = setInterval(() => ticks++, 1);
  onTestFinished(() => clearInterval(ticking));
  const seen: number[] = [];
  await begin(shared, () => {
    seen.push(ticks);
    compute();
  });
  await expect.poll(() => seen.length, { timeout: 60_000 }).toBe(KEYS.length);
  // The first two may share one: a message can be heard in the turn in which it was sent.
  expect(new Set(seen.slice(1)).size).toBe(KEYS.length - 1);
});

test.each([deliveries, steps, jobs, locks, onces])(
  '$name that wait for their turn at close do not begin',
  async (begin) => {
    const shared = onServer();
    let calls = 0;
    await new Promise((resolve) => {
      const work = (): void => {
        compute();
        if (++calls === 2) resolve(shared.close());
      };
      begin(shared, work).catch(() => {});
    });
    expect(calls).toBe(2);
  },
);

test('sendMs does not count the wait behind other deliveries', async () => {
  await using shared = onServer();
  await shared.outbox().send(undefined, ...KEYS.map((key) => ({ key, body: 0 })));
  const deliver = vi.fn(compute);
  void shared.outbox().relay(deliver, { sendMs: 100, attemptsMax: 1 });
  await expect.poll(() => shared.outboxes(), { timeout: 30_000 }).toEqual([]);
  expect(deliver).toHaveBeenCalledTimes(KEYS.length);
});

test('work that has computed is followed by a rest', async () => {
  await using shared = onServer();
  const begunAt: number[] = [];
  const work = (): void => {
    begunAt.push(performance.now());
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  };
  await Promise.all(['a', 'b'].map((name) => shared.lock(name).run(work)));
  // No machine is too slow for that.
  expect(begunAt[1]! - begunAt[0]!).toBeGreaterThan(325);
});

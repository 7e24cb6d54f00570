import { expect, onTestFinished, test } from 'vitest';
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

test.each([deliveries, steps, jobs])('timers have a turn between $name that compute', async (begin) => {
  const engine = Object.defineProperty(new MemoryEngine(ownEnv()), 'name', { value: 'server' });
  await using shared = new Coordinator<never>(engine, ownEnv());
  let ticks = 0;
  const ticking = setInterval(() => ticks++, 1);
  onTestFinished(() => clearInterval(ticking));
  const seen: number[] = [];
  await begin(shared, () => {
    seen.push(ticks);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 25);
  });
  await expect.poll(() => seen.length, { timeout: 60_000 }).toBe(KEYS.length);
  // The first two may share one: a message can be heard in the turn in which it was sent.
  expect(new Set(seen.slice(1)).size).toBe(KEYS.length - 1);
});

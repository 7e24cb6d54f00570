import { expect, onTestFinished, test } from 'vitest';
import { memory } from '../backends/memory/memory.ts';
import type { Coordinator } from '../coordinator.ts';

const REFUSAL = 'already declared differently';

function open(): Coordinator {
  const shared = memory();
  onTestFinished(() => shared.close());
  return shared;
}

const closureOf = (tenant: string) => async (): Promise<string> => tenant;

test.each<[string, (shared: Coordinator, run: () => Promise<string>) => { stop(): unknown }]>([
  ['queue', (shared, run) => shared.queue('mail').work(run)],
  ['stream', (shared, run) => shared.stream('orders').consume('app', run)],
  ['workflow', (shared, run) => shared.workflow('orders', run).work()],
])('a %s accepts one function twice, and another closure only after both have stopped', async (_, start) => {
  const shared = open();
  const acme = closureOf('acme');
  const workers = [start(shared, acme), start(shared, acme)];
  for (const worker of workers) {
    expect(() => start(shared, closureOf('zeta'))).toThrow(REFUSAL);
    await worker.stop();
  }
  expect(() => start(shared, closureOf('zeta'))).not.toThrow();
});

test('the earlier versions of a workflow are declared too', () => {
  const shared = open();
  const [first, second] = [closureOf('first'), closureOf('second')];
  shared.workflow('orders', second, { version: 2, before: { 1: first } }).work();
  shared.workflow('orders', first).work();
  const other = shared.workflow('orders', closureOf('third'), { version: 3, before: { 1: closureOf('other') } });
  expect(() => other.work()).toThrow('version 1 of workflow orders');
});

test('a cache that is in use refuses another closure, however many names were declared since', async () => {
  const shared = open();
  const cache = shared.cache('plan', closureOf('acme'), { freshMs: 1000 });
  for (let index = 0; index < 1100; index++) shared.limit(`limit ${index}`, { perSecond: 1 });
  expect(() => shared.cache('plan', closureOf('zeta'), { freshMs: 1000 })).toThrow(REFUSAL);
  expect(await cache.get('prices')).toBe('acme');
});

test('a cache without a loader takes one for each call', async () => {
  const shared = open();
  const get = (key: string, tenant: string) =>
    shared.cache<string>('plan', null, { freshMs: 60_000 }).get(key, { load: closureOf(tenant) });
  expect(await Promise.all([get('acme/prices', 'acme'), get('zeta/prices', 'zeta')])).toEqual(['acme', 'zeta']);
  expect(await get('acme/prices', 'not loaded')).toBe('acme');
  await expect(shared.cache('plan', null, { freshMs: 60_000 }).get('acme/prices')).rejects.toThrow('has no loader');
});

const handle = (): void => {};

test.each<[string, (shared: Coordinator, number: number) => unknown]>([
  ['max', (shared, max) => shared.limit('api', { max, windowMs: 1000 })],
  ['windowMs', (shared, windowMs) => shared.limit('api', { max: 1, windowMs })],
  ['perSecond', (shared, perSecond) => shared.limit('api', { perSecond, burst: 1 })],
  ['burst', (shared, burst) => shared.limit('api', { perSecond: 1, burst })],
  ['size', (shared, size) => shared.semaphore('api', { size })],
  ['readersMax', (shared, readersMax) => shared.readWriteLock('api', { readersMax })],
  ['queueConcurrentMax', (shared, queueConcurrentMax) => shared.queue('api').work(handle, { queueConcurrentMax })],
  ['queueRateLimit', (shared, max) => shared.queue('api').work(handle, { queueRateLimit: { max, windowMs: 1000 } })],
  ['keyRateLimit', (shared, windowMs) => shared.queue('api').work(handle, { keyRateLimit: { max: 1, windowMs } })],
])('a coordinator refuses a second value of %s under one name', (_, declare) => {
  const shared = open();
  declare(shared, 10);
  declare(shared, 10);
  expect(() => declare(shared, 20)).toThrow(REFUSAL);
});

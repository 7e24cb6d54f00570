import { setTimeout as sleep } from 'node:timers/promises';
import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { everything } from '../../runtime/tracing/everything.fixture.ts';
import { measureOperations } from './metrics.ts';

test('counts operations by kind and outcome, with names as labels except for locks and keys', async () => {
  const registry = new Registry();
  const measuring = measureOperations(registry);
  await everything();
  measuring[Symbol.dispose]();
  const text = await registry.metrics();
  const count = (labels: string): string | undefined =>
    text
      .split('\n')
      .find((line) => line.startsWith(`quorate_engine_operation_seconds_count{engine="memory",${labels}}`));
  expect(count('operation="limit.take",name="",outcome="refused"')).toMatch(/ 1$/);
  expect(count('operation="once",name="",outcome="done"')).toMatch(/ 2$/);
  expect(count('operation="job.run",name="report",outcome="failed"')).toMatch(/ 1$/);
  expect(count('operation="saga.step",name="orders",outcome="refused"')).toMatch(/ 1$/);
  expect(count('operation="workflow.step",name="returns",outcome="done"')).toMatch(/ 2$/);
  expect(count('operation="workflow.end",name="returns",outcome="done"')).toMatch(/ 1$/);
  expect(count('operation="workflow.stuck",name="returns",outcome="failed"')).toMatch(/ 1$/);
  expect(text).not.toMatch(/door|charge|bank|EUR|ann/);
  const running = text.split('\n').filter((line) => line.startsWith('quorate_engine_operations_running{'));
  expect(running.length).toBeGreaterThan(7);
  expect(running.filter((line) => !line.endsWith(' 0'))).toEqual([]);
});

test('can be stopped and restarted with the same registry', async () => {
  const registry = new Registry();
  measureOperations(registry)[Symbol.dispose]();
  await everything();
  expect(await registry.metrics()).not.toContain('_count');
  const again = measureOperations(registry);
  await everything();
  again[Symbol.dispose]();
  expect(await registry.metrics()).toContain('quorate_engine_operation_seconds_count');
});

test('an operation that was running when it stopped does not count as running afterwards', async () => {
  const registry = new Registry();
  await using shared = memory();
  const first = measureOperations(registry);
  await shared.lock('a').run(() => first[Symbol.dispose]());
  using _ = measureOperations(registry);
  await shared.lock('a').run(() => {});
  await expect.poll(() => registry.metrics()).toContain('_running{engine="memory",operation="lock.hold",name=""} 0');
});

test('counts again into a registry that was cleared', async () => {
  const registry = new Registry();
  using _ = measureOperations(registry);
  registry.clear();
  using __ = measureOperations(registry);
  await memory().once('a', () => 1);
  expect(await registry.metrics()).toContain('_count{engine="memory",operation="once",name="",outcome="done"} 1');
});

test.each(['quorate_engine_operation_seconds', 'quorate_engine_operations_running'])(
  'counts once after %s was removed and recreated',
  async (name) => {
    const registry = new Registry();
    using _ = measureOperations(registry);
    registry.removeSingleMetric(name);
    using __ = measureOperations(registry);
    const seen = await memory().once('a', () => registry.metrics());
    expect(seen).toContain('_running{engine="memory",operation="once",name=""} 1');
    expect(await registry.metrics()).toContain('_count{engine="memory",operation="once",name="",outcome="done"} 1');
  },
);

test('counts once for two callers with the same registry, until both have disposed', async () => {
  const registry = new Registry();
  const shared = memory();
  const counted = async (): Promise<string | undefined> => {
    await shared.once(`${Math.random()}`, () => 1);
    return (await registry.metrics())
      .split('\n')
      .find((line) => /_count.*"once"/.test(line))
      ?.split(' ')[1];
  };
  const [one, other] = [measureOperations(registry), measureOperations(registry)];
  expect(await counted()).toBe('1');
  one[Symbol.dispose]();
  one[Symbol.dispose]();
  expect(await counted()).toBe('2');
  other[Symbol.dispose]();
  expect(await counted()).toBe('2');
});

test('a waitMaxMs that passes does not count as a failure', async () => {
  const registry = new Registry();
  using _ = measureOperations(registry);
  const lock = memory().lock('door');
  await using __ = await lock.acquire();
  await expect(lock.acquire({ waitMaxMs: 1 })).rejects.toMatchObject({ code: 'timed-out' });
  expect(await registry.metrics()).toMatch(/_count{engine="memory",operation="lock.take",name="",outcome="refused"} 1/);
});

test.each([1, 7])('%i waiters for a semaphore are counted as that many', async (count) => {
  const registry = new Registry();
  using _ = measureOperations(registry);
  await using shared = memory();
  const calls = shared.semaphore('calls', { size: 2 });
  const held = [await calls.acquire(), await calls.acquire()];
  const waiting = Array.from({ length: count }, () => calls.run(() => {}));
  await sleep(20);
  expect(await registry.metrics()).toContain(`running{engine="memory",operation="lock.take",name=""} ${count}\n`);
  await Promise.all([...held.map((each) => each.release()), ...waiting]);
});

test('a job or step that is interrupted through its signal has not failed', async () => {
  const registry = new Registry();
  using _ = measureOperations(registry);
  const shared = memory();
  let begun = 0;
  const work = ({ signal }: { readonly signal: AbortSignal }): Promise<number> => sleep(60_000, ++begun, { signal });
  await (await shared.cron('report', { cron: '0 0 1 1 *' }, work)).runNow();
  const order = shared.sagas('orders', [{ name: 'pay', run: (_order, tools) => work(tools) }]).run('7', {});
  await expect.poll(() => begun, { timeout: 10_000 }).toBe(2);
  await Promise.allSettled([order, shared.close({ timeoutMs: 1000 })]);
  const text = await registry.metrics();
  expect(text).toContain('_count{engine="memory",operation="job.run",name="report",outcome="refused"} 1');
  expect(text).toContain('_count{engine="memory",operation="saga.step",name="orders",outcome="refused"} 1');
});

test('a job that ends on a rate limit has failed', async () => {
  const registry = new Registry();
  using _ = measureOperations(registry);
  await using shared = memory();
  const limit = shared.limit('calls', { max: 1, windowMs: 1e9 });
  await limit.acquire();
  await (await shared.cron('report', { cron: '0 0 1 1 *' }, () => limit.acquire({ waitMaxMs: 1 }))).runNow();
  const failed = '_count{engine="memory",operation="job.run",name="report",outcome="failed"} 1';
  await expect.poll(() => registry.metrics(), { timeout: 10_000 }).toContain(failed);
});

test('lost locks are counted from 0, including one that was released before any timer ran', async () => {
  const registry = new Registry();
  using _ = measureOperations(registry);
  const lost = async () => /_count.*"lock.hold".*"failed"} (\d+)/.exec(await registry.metrics())?.[1];
  const shared = memory();
  await shared.lock('door').run(() => {});
  expect(await lost()).toBe('0');
  await shared
    .lock('door', { ttlMs: 500 })
    .run(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600));
  await shared.lock('door').run(() => {});
  expect(await lost()).toBe('1');
});

test('a lock that the backend has lost counts as lost, however short the work', async () => {
  const registry = new Registry();
  using _ = measureOperations(registry);
  const shared = memory();
  shared.backend.leases.release = async () => false;
  await shared.lock('door').run(() => {});
  expect(await registry.metrics()).toMatch(/_count.*"lock.hold".*"failed"} 1/);
});

test('the gauge never goes negative after a reset', async () => {
  const registry = new Registry();
  using _ = measureOperations(registry);
  await memory()
    .lock('door')
    .run(() => registry.resetMetrics());
  expect(await registry.metrics()).toMatch(/running.*"lock.hold".*} 0/);
});

test('refuses a value that is not a registry', () => {
  expect(() => measureOperations(undefined as never)).toThrow('a prom-client registry');
});

test('a failed run moves the series that the alert of the manual selects', async () => {
  const registry = new Registry();
  using _ = measureOperations(registry);
  await using shared = memory({ onWarning() {} });
  const orders = shared.workflow('orders', () => Promise.reject(new Error('out of stock')));
  orders.work();
  await orders.start('1');
  await expect(orders.result('1')).rejects.toThrow('out of stock');
  const series = 'seconds_count{engine="memory",operation="workflow.end",name="orders",outcome="failed"} 1';
  await expect.poll(() => registry.metrics(), { timeout: 10_000 }).toContain(series);
});

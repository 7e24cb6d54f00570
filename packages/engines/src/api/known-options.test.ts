import { expect, test, vi } from 'vitest';
import { consul } from '../backends/consul/index.ts';
import { etcd } from '../backends/etcd/index.ts';
import { memory } from '../backends/memory/index.ts';
import { mysql } from '../backends/mysql/index.ts';
import { type PostgresClient, postgres } from '../backends/postgres/index.ts';
import { quorate } from '../backends/quorate/index.ts';
import { redis } from '../backends/redis/index.ts';
import { zookeeper } from '../backends/zookeeper/index.ts';
import { idempotency, limitDispatch, limitFetch } from '../index.ts';
import { kafkaTarget } from '../integrations/kafka/index.ts';
import { traceOperations } from '../integrations/opentelemetry/index.ts';
import { sleep } from '../runtime/async/time.ts';
import { simulated } from './simulated.fixture.ts';

type Shared = ReturnType<typeof memory>;

const STEPS = [{ name: 'a', run: () => 1 }];

const CALLS: Readonly<Record<string, (shared: Shared, options: never) => unknown>> = {
  postgres: (_, options) => postgres({ query: async () => ({ rows: [], rowCount: 0 }) }, options),
  mysql: (_, options) => mysql({ query: async () => [[], []] }, options),
  redis: (_, options) => redis({ call: async () => undefined }, options),
  etcd: (_, options) => etcd(options),
  quorate: (_, options) => quorate({} as never, options),
  consul: (_, options) => consul(options),
  zookeeper: (_, options) => zookeeper(options),

  lock: (shared, options) => shared.lock('x', options),
  'lock.acquire': (shared, options) => shared.lock('x').acquire(options),
  'lock.tryAcquire': (shared, options) => shared.lock('x').tryAcquire(options),
  readWriteLock: (shared, options) => shared.readWriteLock('x', options),
  semaphore: (shared, options) => shared.semaphore('x', options),
  'semaphore.acquire': (shared, options) => shared.semaphore('x', { size: 1 }).acquire(options),
  limit: (shared, options) => shared.limit('x', options),
  'limit.acquire': (shared, options) => shared.limit('x', { perSecond: 1 }).acquire(options),
  'limit.tryAcquire': (shared, options) => shared.limit('x', { perSecond: 1 }).tryAcquire(options),
  limitFetch: (shared, options) => limitFetch(fetch, shared.limit('x', { perSecond: 1 }), options),
  limitDispatch: (shared, options) => limitDispatch(shared.limit('x', { perSecond: 1 }), options),
  cron: (shared, options) => shared.cron('x', options, () => {}),
  once: (shared, options) => shared.once('x', () => 1, options),
  idempotency: (shared, options) => idempotency(shared, options),
  cache: (shared, options) => shared.cache('x', () => 1, options),
  'cache.get': (shared, options) => shared.cache('x', String, { freshMs: 1 }).get('x', options),
  settings: (shared, options) => shared.settings('x', {}, options),
  register: (shared, options) => shared.register('x', 1, options),
  instances: (shared, options) => shared.instances('x', options),
  'outbox.relay': (shared, options) => shared.outbox().relay(() => {}, options),
  'outbox.deadLetters': (shared, options) => shared.outbox().deadLetters(options),
  kafkaTarget: (_, options) => kafkaTarget({ send: async () => {} }, options),
  sagas: (shared, options) => shared.sagas('x', [], options),
  'sagas.run': (shared, options) => shared.sagas('y', STEPS).run('x', 1, options),
  'sagas.recover': (shared, options) => shared.sagas('y', STEPS).recover(options),
  close: (shared, options) => shared.close(options),
  traceOperations: (_, options) => traceOperations(options),
};

test.each(Object.entries(CALLS))('%s refuses options that are not an object', async (_name, call) => {
  const calling = async (): Promise<unknown> => call(memory(), 5 as never);
  await expect(calling()).rejects.toThrow(
    /^\w+(\.\w+)?(: options must be an object, not 5|\(\) needs an options object)/,
  );
});

test('an invalid signal is refused, and null means no signal', async () => {
  const lock = memory().lock('x');
  await expect(lock.acquire({ signal: 5 as never })).rejects.toThrow('signal must be an AbortSignal, not 5');
  await expect(lock.run(() => 'done', { signal: null as never })).resolves.toBe('done');
});

test.each(Object.entries(CALLS))('%s refuses an unknown option and suggests the right name', async (name, call) => {
  const shared = memory();
  const refusalOf = async (option: string): Promise<{ code: string; message: string }> => {
    const calling = async (): Promise<unknown> => call(shared, { [option]: 7 } as never);
    return calling().then(
      () => expect.fail(`${option} is taken`),
      (error) => error,
    );
  };
  const [, known] = /valid names are (.+)$/.exec((await refusalOf('somethingQuiteDifferent')).message)!;
  for (const right of known!.split(', ')) {
    const message = expect.stringContaining(`${name}: unknown "${right}s" (did you mean "${right}"?)`);
    expect(await refusalOf(`${right}s`)).toMatchObject({ code: 'invalid-argument', message });
  }
  await shared.close();
});

test('memory() refuses an unknown option', () => {
  expect(() => memory({ ttlMs: 1 } as never)).toThrow('memory: unknown "ttlMs"');
});

test('inherited or undefined properties do not count as unknown options', async () => {
  const shared = memory();
  const options = Object.assign(Object.create({ color: 'green' }), { ttlMs: 1000, size: undefined });
  await (await shared.lock('x', options).acquire()).release();
  await shared.limit('x', { perSecond: 1 }).acquire(new AbortController());
});

test('an invalid duration is refused by name', async () => {
  await using shared = memory();
  await expect(shared.register('web', 1, { ttlMs: Number.NaN })).rejects.toThrow('ttlMs must be a number');
  await expect(shared.cron('j', { everyMs: 60_000, runMaxMs: 1 / 0 }, () => {})).rejects.toThrow(
    'runMaxMs must be a number',
  );
});

test('a boolean option passed as a string that means the opposite is refused', () => {
  const client = { query: async () => ({ rows: [], rowCount: 0 }) } as PostgresClient;
  expect(() => idempotency(memory(), { sender: () => '', required: 'true' as never })).toThrow('required must be');
  expect(() => postgres(client, { prepares: 'false' as never })).toThrow('prepares must be');
});

test('inherited options, such as the getters of a class, are used', () =>
  simulated(async (shared, env) => {
    const limit = shared.limit('calls', { max: 10, windowMs: 60_000 });
    await limitFetch(async () => 1, limit, Object.create({ amount: 5 }))('/');
    expect(await limit.remaining()).toBe(5);
    await shared.readWriteLock('stock', Object.create({ ttlMs: 60_000 })).read.acquire();
    expect(await shared.locks()).toMatchObject([{ leftMs: 60_000 }]);
    const outbox = shared.outbox('orders');
    await outbox.send(undefined, { key: 'a', body: 1 });
    void outbox.relay(() => Promise.reject(new Error('no')), Object.create({ attemptsMax: 1 }));
    await sleep(env, 2000);
    expect(await outbox.deadLetters()).toHaveLength(1);
  }));

test('an inherited prefix, which earlier releases ignored, is refused', () => {
  expect(() => etcd(Object.create({ endpoints: ['http://127.0.0.1:1'], prefix: 'shop' }))).toThrow(
    'prefix is inherited',
  );
});

test('listeners in an options object are called as its methods', () =>
  simulated(async (shared, env) => {
    const [ofSettings, ofInstances] = [{ onChange: vi.fn() }, { onChange: vi.fn() }];
    const ofJob = { everyMs: 1000, onError: vi.fn() };
    const ofCache = { freshMs: 10, staleMs: 60_000, onError: vi.fn() };
    await (await shared.settings('s', { a: 1 }, ofSettings)).set({ a: 2 });
    await shared.register('web', 1);
    await shared.instances('web', ofInstances);
    await shared.cron('j', ofJob, () => Promise.reject(new Error('no')));
    const cache = shared.cache('c', vi.fn().mockResolvedValueOnce(1).mockRejectedValue(new Error('no')), ofCache);
    for (let i = 0; i < 2; i++) await cache.get('a').then(() => sleep(env, 2000));
    for (const each of [ofSettings, ofInstances]) expect(each.onChange.mock.contexts[0]).toBe(each);
    for (const each of [ofJob, ofCache]) expect(each.onError.mock.contexts[0]).toBe(each);
  }));

import { expect, test, vi } from 'vitest';
import { consul } from '../backends/consul/index.ts';
import { etcd } from '../backends/etcd/index.ts';
import { memory } from '../backends/memory/index.ts';
import { mysql } from '../backends/mysql/index.ts';
import { postgres } from '../backends/postgres/index.ts';
import { quorate } from '../backends/quorate/index.ts';
import { redis } from '../backends/redis/index.ts';
import { zookeeper } from '../backends/zookeeper/index.ts';
import { idempotency, limitDispatch, limitFetch } from '../index.ts';
import { kafkaTarget } from '../integrations/kafka/index.ts';
import { traceOperations } from '../integrations/opentelemetry/index.ts';

type Shared = ReturnType<typeof memory>;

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
  job: (shared, options) => shared.job('x', options, () => {}),
  once: (shared, options) => shared.once('x', () => 1, options),
  idempotency: (shared, options) => idempotency(shared, options),
  cache: (shared, options) => shared.cache('x', () => 1, options),
  'cache.get': (shared, options) => shared.cache('x', () => 1, { freshMs: 1 }).get('x', options),
  settings: (shared, options) => shared.settings('x', {}, options),
  register: (shared, options) => shared.register('x', 1, options),
  instances: (shared, options) => shared.instances('x', options),
  'outbox.relay': (shared, options) => shared.outbox().relay(() => {}, options),
  'outbox.deadLetters': (shared, options) => shared.outbox().deadLetters(options),
  kafkaTarget: (_, options) => kafkaTarget({ send: async () => {} }, options),
  sagas: (shared, options) => shared.sagas('x', [], options),
  'sagas.run': (shared, options) => shared.sagas('x', [{ name: 'a', run: () => 1 }]).run('x', 1, options),
  'sagas.recover': (shared, options) => shared.sagas('x', [{ name: 'a', run: () => 1 }]).recover(options),
  close: (shared, options) => shared.close(options),
  traceOperations: (_, options) => traceOperations(options),
};

test.each(Object.entries(CALLS))('%s refuses options that are no object', async (_name, call) => {
  const calling = async (): Promise<unknown> => call(memory(), 5 as never);
  await expect(calling()).rejects.toThrow(
    /^\w+(\.\w+)?(: options must be an object, not 5|\(\) needs an options object)/,
  );
});

test('a signal that is none is refused, and null is none', async () => {
  const lock = memory().lock('x');
  await expect(lock.acquire({ signal: 5 as never })).rejects.toThrow('signal must be an AbortSignal, not 5');
  await expect(lock.run(() => 'done', { signal: null as never })).resolves.toBe('done');
});

test.each(Object.entries(CALLS))('%s refuses what is no option, and proposes what is', async (name, call) => {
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

test('what an options object inherits or leaves undefined is no unknown option', async () => {
  const shared = memory();
  const options = Object.assign(Object.create({ color: 'green' }), { ttlMs: 1000, size: undefined });
  await (await shared.lock('x', options).acquire()).release();
  await shared.limit('x', { perSecond: 1 }).acquire(new AbortController());
});

test('options where a call takes none are a warning that says where they belong', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await using shared = memory();
  await Reflect.apply(shared.job, shared, ['j', { everyMs: 60_000 }, () => {}, { attemptsMax: 1 }]);
  Reflect.apply(shared.outbox, shared, ['o', { pollMs: 5 }]);
  expect(warn.mock.calls.map(([said]) => said)).toEqual([
    expect.stringMatching(/^attemptsMax: ignored.* with the schedule/),
    expect.stringMatching(/^pollMs: ignored.* relay/),
  ]);
});

test('times that are none are named', async () => {
  await using shared = memory();
  await expect(shared.register('web', 1, { ttlMs: Number.NaN })).rejects.toThrow('ttlMs must be a number');
  await expect(shared.job('j', { everyMs: 60_000, baseMs: 1 / 0 }, () => {})).rejects.toThrow(
    'baseMs must be a number',
  );
});

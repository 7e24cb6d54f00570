import { expect, test, vi } from 'vitest';
import { MemoryBackend, MemoryEngine, memory } from '../backends/memory/index.ts';
import { PortLink } from '../conformance/index.ts';
import {
  Coordinator,
  type Engine,
  type Held,
  type JointHeld,
  type Leases,
  type Limit,
  type ParkedMessage,
  type PoolUse,
  type Taken,
  type TakeRequest,
  type Verdict,
} from '../index.ts';
import { withCurrentNames } from '../ports/deprecated.ts';
import { processEnv } from '../runtime/process/process-env.ts';

const REQUEST: TakeRequest = { name: 'a', attempt: '0'.repeat(24), ttlMs: 10_000, waits: false };

test('take() and tryTake() acquire locks and permits', async () => {
  await using shared = memory();
  const { read, write } = shared.readWriteLock('b');
  for (const lock of [shared.lock('a'), shared.semaphore('a', { size: 1 })]) {
    const held: Held = await lock.take();
    expect(await lock.tryTake()).toBeUndefined();
    await held.release();
  }
  for (const access of [read, write]) await (await access.take()).release();
  await using all: JointHeld = await shared.lockAll(['a', 'b']).take();
  expect(all.each).toHaveLength(2);
});

test('the former methods of rate limiters, caches, outboxes, ids and registrations still work', async () => {
  await using shared = memory();
  const limit: Limit = shared.limit('api', { max: 3, windowMs: 60_000 });
  await limit.take();
  const verdict: Verdict = await limit.tryTake();
  expect([verdict.taken, await limit.left()]).toEqual([true, 1]);

  let loads = 0;
  const cache = shared.cache('c', () => ++loads, { freshMs: 60_000 });
  await cache.get('k');
  await cache.forget('k');
  expect(await cache.get('k')).toBe(2);

  const parked: readonly ParkedMessage[] = await shared.outbox().parked();
  expect(parked).toEqual([]);
  await (await shared.ids('ids')).end();
  await (await shared.register('api', 1)).end();
  expect((await shared.instances('api')).all).toEqual([]);
});

/** A lease store as it was written before the renaming, with private state. */
class FormerLeases implements Leases {
  readonly obstacle = 'no free connection';
  readonly takesMax = 7;
  readonly #owners = new Map<string, string>();
  #token = 0n;

  async take({ name, attempt }: TakeRequest): Promise<Taken> {
    if (this.#owners.has(name)) return { kind: 'busy', retryAfterMs: 5, isTold: true };
    this.#owners.set(name, attempt);
    return { kind: 'taken', token: ++this.#token };
  }

  async renew(name: string): Promise<boolean> {
    return this.#owners.has(name);
  }

  async release(name: string, attempt: string): Promise<boolean> {
    return this.#owners.get(name) === attempt && this.#owners.delete(name);
  }

  unheardMs(): number {
    return 3;
  }

  awaited(name: string): boolean {
    return this.#owners.has(name);
  }
}

function formerEngine(pool: PoolUse = { questionsMin: 2, questionsMax: () => 4 }): Engine {
  const { guarantees, logs } = new MemoryBackend(processEnv());
  return Object.freeze<Engine>({
    name: 'custom',
    guarantees,
    logs,
    leases: new FormerLeases(),
    records: {
      get: async () => undefined,
      put: async () => ({ stored: true, revision: 1n, setsEnd: true }),
      list: async () => [],
    },
    meters: { pool, spend: async () => ({ waitMs: 0 }), spendWithin: async () => ({ waitMs: 500 }) },
  });
}

test('a custom backend with the former names runs locks and rate limits', async () => {
  const engine = formerEngine();
  await using shared = new Coordinator(engine, processEnv());
  expect(shared.engine).toBe(engine);
  expect(await shared.lock('a').run(({ token }) => token)).toBe(1n);
  expect(await shared.lock('a').run(({ token }) => token)).toBe(2n);
  expect(await shared.limit('rate', { perSecond: 1 }).tryAcquire()).toMatchObject({ taken: true });
  expect(await shared.limit('quota', { max: 1, windowMs: 1000 }).tryAcquire()).toMatchObject({ taken: false });
});

test('the optional members and results of such a backend are translated', async () => {
  const pool: PoolUse = { questionsMin: 2, questionsMax: () => 4 };
  const { leases, records, meters } = withCurrentNames(formerEngine(pool));
  await leases.acquire(REQUEST);
  expect(await leases.acquire(REQUEST)).toEqual({ kind: 'busy', retryAfterMs: 5, willNotify: true });
  expect([leases.unavailableReason, leases.maxConcurrentAcquires]).toEqual(['no free connection', 7]);
  expect([leases.renewalLagMs?.(1n), leases.hadWaiters?.('a')]).toEqual([3, true]);
  expect(await records.put('k', undefined, 0n)).toEqual({ stored: true, revision: 1n, ttlApplied: true });
  expect([meters?.pool?.minInFlight, meters?.pool?.maxInFlight?.()]).toEqual([2, 4]);
  expect(withCurrentNames(formerEngine(pool)).meters?.pool).toBe(meters?.pool);
  const onAnswer = (): void => {};
  meters!.pool!.onAnswer = onAnswer;
  expect(pool.onAnswer).toBe(onAnswer);
});

test.each<[string, () => Engine]>([
  ['Coordinator.engine', () => memory().engine],
  ['a deprecated class', () => new MemoryEngine(processEnv())],
  ['a PortLink', () => new PortLink().before(memory().engine)],
])('a built-in backend has the former names through %s', async (_, make) => {
  const engine = make();
  expect(await engine.leases.take(REQUEST)).toMatchObject({ kind: 'taken' });
  expect(await engine.meters?.spend('m', 1, { perSecond: 1, burst: 1 })).toEqual({ waitMs: 0 });
  expect(await engine.meters?.spendWithin?.('q', 1, { max: 1, windowMs: 1000 })).toEqual({ waitMs: 0 });
  await using shared = new Coordinator(engine, processEnv());
  expect(await shared.lock('a').tryAcquire()).toBeUndefined();
  expect(await shared.once('k', () => 1, { keepMs: 1000 })).toBe(1);
});

test('results of a built-in backend have the former names through Coordinator.engine', async () => {
  await using shared = memory();
  vi.spyOn(shared.backend.records, 'put').mockResolvedValue({ stored: true, revision: 1n, ttlApplied: true });
  expect(await shared.engine.records.put('k', undefined, 0n)).toEqual({ stored: true, revision: 1n, setsEnd: true });
});

test('a former method that overrides one of a built-in backend is used', async () => {
  await using inner = memory();
  const { engine } = inner;
  const take = vi.fn(engine.leases.take);
  const leases = new Proxy(engine.leases, { get: (store, key) => (key === 'take' ? take : Reflect.get(store, key)) });
  await using wrapped = new Coordinator({ ...engine, leases }, processEnv());
  await wrapped.lock('a').run(() => {});
  expect(take).toHaveBeenCalledTimes(1);

  engine.leases.take = take;
  await inner.lock('a').run(() => {});
  expect(take).toHaveBeenCalledTimes(2);
});

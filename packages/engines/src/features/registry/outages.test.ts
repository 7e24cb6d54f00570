import { World } from '@quorate/sim/world';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { PortLink } from '../../conformance/index.ts';
import { Coordinator } from '../../coordinator.ts';
import type { Backend } from '../../ports/backend.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test('an unanswered request times out, and polling of settings and instances resumes', async () => {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call(async (env) => {
    let isSilent = false;
    /** Simulates a connection that has died silently. */
    const through = <Port extends object>(port: Port): Port =>
      new Proxy(port, {
        get(_target, name) {
          const method = Reflect.get(port, name) as ((...parameters: unknown[]) => unknown) | undefined;
          // No notifications.
          if (method === undefined || name === 'watch' || name === 'released') return undefined;
          return (...parameters: unknown[]) => (isSilent ? new Promise(() => {}) : method.apply(port, parameters));
        },
      });
    const engine = new MemoryBackend(env);
    const { name, guarantees, leases, records, logs, outboxes } = engine;
    const ports = {
      leases: through(leases),
      records: through(records),
      logs: through(logs),
      outboxes: through(outboxes),
    };
    const cut = new Coordinator({ name, guarantees, ...ports } as Backend, env);
    const other = new Coordinator(engine, env);
    const [here, there] = [await cut.settings('shop', { discount: 0 }), await other.settings('shop', { discount: 0 })];
    const [seen, seenThere] = [await cut.instances('web'), await other.instances('web')];
    const registered = await cut.register('web', 1);
    isSilent = true;
    const sagas = cut.sagas('orders', [{ name: 'pay', run: () => 1 }]);
    const calls = [
      cut.cronJobs(),
      cut.openSagas(),
      sagas.stuck(),
      cut.outbox().deadLetters(),
      cut.outbox().redrive('a'),
      here.set({ discount: 1 }),
      cut.settings('other', {}),
      cut.instances('other'),
      cut.locks(),
      cut.cache('a', () => 1, { freshMs: 1000 }).invalidate('x'),
    ];
    const ended = Promise.allSettled(calls);
    const patient = cut
      .outbox()
      .deadLetters({ timeoutMs: 9000 })
      .catch(() => env.clock.monotonic());
    await sleep(env, 6000);
    const soonest = env.clock.monotonic() + 2900;
    isSilent = false;
    for (const end of await ended) expect(end).toMatchObject({ status: 'rejected', reason: { code: 'timed-out' } });
    await there.set({ discount: 5 });
    await other.register('web', 2);
    await sleep(env, 15_000);
    expect(await patient).toBeGreaterThan(soonest);
    expect(here.values).toEqual({ discount: 5 });
    expect([seen.all.length, seenThere.all.length]).toEqual([2, 2]);
    await registered.deregister();
    await sleep(env, 2000);
    expect(seenThere.all.length).toBe(1);
    await Promise.all([cut.close(), other.close()]);
  });
  await world.settle(called, 3_600_000);
});

test.each([
  ['each poll takes longer than pollMs', 100, (): number => 60],
  ['polls were fast at first and are slow now', 100, (atMs: number): number => (atMs < 500 ? 0 : 3000)],
  ['the backend stalls repeatedly', 1000, (atMs: number): number => Math.max(0, 2200 - (atMs % 8000))],
])('a dead instance is removed in time, and a live one is not, when %s', (_why, pollMs, delayAt) =>
  simulated(async (shared, env, engine) => {
    const list = engine.records.list.bind(engine.records);
    engine.records.list = (prefix) => sleep(env, delayAt(env.clock.monotonic())).then(() => list(prefix));
    const link = new PortLink();
    await new Coordinator(link.before<never>(engine), env).register('web', 'dies');
    await shared.register('web', 'lives');
    const changes: unknown[][] = [];
    await shared.instances('web', { pollMs, onChange: (all) => changes.push(all.map(({ value }) => value).sort()) });
    link.set('hold');
    await sleep(env, delayAt(1000) < 3000 ? 20_000 : 60_000);
    expect(changes).toEqual([['dies', 'lives'], ['lives']]);
    await shared.close();
  }),
);

/** Fails the writes for which `errorFor` returns an error. Writes by instances are those under a lease. */
function failWrites({ records }: MemoryBackend, errorFor: (isOfInstance: boolean) => EngineError | undefined): void {
  const put = records.put.bind(records);
  records.put = (key, value, revision, under) => {
    const error = value && errorFor(under !== undefined);
    return error === undefined ? put(key, value, revision, under) : Promise.reject(error);
  };
}

/** Records the number of instances after each change. */
async function countsOf(shared: Coordinator): Promise<number[]> {
  const counts: number[] = [];
  await shared.instances('web', { onChange: ({ length }) => counts.push(length) });
  return counts;
}

test.each(Array.from({ length: 12 }, (_, at) => 20_000 + 1000 * at))(
  'an instance stays if a full backend accepts its heartbeats 3 seconds later than other writes, at %i ms',
  (untilMs) =>
    simulated(async (shared, env, engine) => {
      await shared.register('web', 1);
      const counts = await countsOf(shared);
      const full = new EngineError('unavailable', 'database space exceeded', { outcome: 'not-applied' });
      const until = env.clock.monotonic() + untilMs;
      await sleep(env, 1000);
      failWrites(engine, (isOfInstance) =>
        env.clock.monotonic() < until + (isOfInstance ? 3000 : 0) ? full : undefined,
      );
      await sleep(env, 80_000);
      expect(counts).toEqual([1]);
      await shared.close();
    }),
);

test('a read-only observer sees an instance leave and return', () =>
  simulated(async (shared, env, engine) => {
    const link = new PortLink();
    const cut = new Coordinator(link.before<never>(engine), env);
    failWrites(engine, (isOfInstance) => (isOfInstance ? undefined : new EngineError('refused', 'permission denied')));
    await cut.register('web', 1);
    const counts = await countsOf(shared);
    link.set('hold');
    await sleep(env, 15_000);
    expect(counts).toEqual([1, 0]);
    await sleep(env, 30_000);
    link.set('pass');
    await sleep(env, 15_000);
    expect(counts).toEqual([1, 0, 1]);
    await Promise.all([shared.close(), cut.close()]);
  }));

test("an instance stays if all writes were delayed and the observer's comes first", () =>
  simulated(async (shared, env, engine) => {
    await shared.register('web', 1);
    const counts = await countsOf(shared);
    const [put, until] = [engine.records.put.bind(engine.records), env.clock.monotonic() + 15_000];
    engine.records.put = async (key, value, revision, under) => {
      await sleep(env, Math.max(0, until + (under === undefined ? 0 : 500) - env.clock.monotonic()));
      return put(key, value, revision, under);
    };
    await sleep(env, 40_000);
    expect(counts).toEqual([1]);
    await shared.close();
  }));

test('many instances that die together are removed about as fast as one, even with slow writes', () =>
  simulated(async (shared, env, engine) => {
    const link = new PortLink();
    const cut = new Coordinator(link.before<never>(engine), env);
    for (let count = 0; count < 40; count++) await cut.register('web', count);
    const web = await shared.instances('web');
    link.set('hold');
    const put = engine.records.put.bind(engine.records);
    engine.records.put = (...asked) => sleep(env, 100).then(() => put(...asked));
    await sleep(env, 16_000);
    expect(web.all).toEqual([]);
    await shared.close();
  }));

test('close removes an instance whose lease the backend kept through an outage', () =>
  simulated(async (shared, env, engine) => {
    const [acquire, put] = [engine.leases.acquire.bind(engine.leases), engine.records.put.bind(engine.records)];
    engine.leases.acquire = (request) => acquire({ ...request, ttlMs: 60_000 });
    engine.leases.renew = () => new Promise(() => {});
    engine.records.put = (...asked) => sleep(env, 10).then(() => put(...asked));
    await shared.register('web', 1);
    await sleep(env, 12_000);
    await shared.close();
    expect(await engine.records.list('instances/')).toEqual([]);
  }));

test('an instance that deregisters before it has regained its id is not left behind', () =>
  simulated(async (shared, env, engine) => {
    const me = await shared.register('web', 1, { id: 'a' });
    for (const call of ['renew', 'acquire'] as const)
      vi.spyOn(engine.leases, call).mockRejectedValue(new EngineError('unavailable', 'away'));
    await sleep(env, 15_000);
    expect((await shared.instances('web')).all).toHaveLength(1);
    await me.deregister();
    expect((await shared.instances('web')).all).toEqual([]);
  }));

test('hundreds of instances that die together are removed together', () =>
  simulated(async (shared, env, engine) => {
    const link = new PortLink();
    const zone = new Coordinator(link.before<never>(engine), env);
    for (let i = 0; i < 300; i++) await zone.register('web', i, { ttlMs: 3000 });
    const seen = await shared.instances('web');
    link.set('cut');
    expect(seen.all).toHaveLength(300);
    await sleep(env, 6500);
    expect(seen.all).toEqual([]);
  }));

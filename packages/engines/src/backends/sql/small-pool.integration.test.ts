import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { claimOf } from '../../conformance/coordination/request-claim.ts';
import { Coordinator } from '../../coordinator.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import type { MemoryBackend } from '../memory/index.ts';

/** A backend that serves one request per 50 ms, or any number if it `pipelines`. */
function behindPool(env: EngineEnv, engine: MemoryBackend, pipelines = false): Coordinator {
  let line = Promise.resolve();
  const slow = <Port extends object>(port: Port, ...methods: (keyof Port)[]): void => {
    for (const method of methods) {
      const ask = (port[method] as (...given: unknown[]) => unknown).bind(port);
      Reflect.set(port, method, (...given: unknown[]) => {
        line = pipelines ? sleep(env, 50) : line.then(() => sleep(env, 50));
        return line.then(() => ask(...given));
      });
    }
  };
  slow(engine.leases, 'acquire', 'renew', 'release');
  slow(engine.records, 'get', 'put');
  slow(engine.logs, 'append', 'read');
  Object.assign(engine.leases, { maxConcurrentAcquires: 16 });
  Object.assign(engine.meters, { pool: { minInFlight: 16, connectionsMax: 2, maxInFlight: () => 64 } });
  return new Coordinator(engine, env);
}

const names = (length: number): string[] => Array.from({ length }, (_, i) => `n${i}`);
const steps = [{ name: 'pay', run() {} }];
const kinds: Record<string, (shared: Coordinator, name: string) => (key: string) => Promise<unknown>> = {
  sagas(shared, name) {
    const sagas = shared.sagas(name, steps);
    return (id) => sagas.run(id, {});
  },
  forgets: (shared, name) => (key) => shared.cache(name, null, { freshMs: 60_000 }).invalidate(key),
};

test.each(Object.keys(kinds))('%s of many names all complete on a small pool, and no lock is lost', (kind) =>
  simulated(async (_shared, env, engine) => {
    const shared = behindPool(env, engine);
    const held = await shared.lock('other').acquire();
    await Promise.all(names(6).flatMap((name) => names(60).map(kinds[kind]!(shared, name))));
    await sleep(env, 10_000);
    expect(held.signal.aborted).toBe(false);
    await held.release();
    await shared.close();
  }),
);

test('a burst of claims is served for half a minute, and no lock is lost', () =>
  simulated(async (_shared, env, engine) => {
    const shared = behindPool(env, engine);
    const held = await shared.lock('other').acquire();
    const ends = await Promise.allSettled(
      names(1000).map((key) =>
        claimOf(shared, key, '').then((claim) => (typeof claim === 'string' ? undefined : claim.keep('1'))),
      ),
    );
    const refusals = ends.flatMap((end) => (end.status === 'rejected' ? [end.reason] : []));
    expect(refusals.length).toBeLessThan(900);
    expect(refusals.at(-1)).toMatchObject({ code: 'timed-out', outcome: 'not-applied' });
    expect(held.signal.aborted).toBe(false);
    await held.release();
    await shared.close();
  }));

test('a saga does not wait for all of a batch of another name', () =>
  simulated(async (_shared, env, engine) => {
    const shared = behindPool(env, engine);
    const run = kinds['sagas']!(shared, 'batch');
    const batch = names(1000).map((id) => run(id).then(() => 'batch'));
    const single = shared.sagas('single', steps).run('1', {});
    expect(await Promise.race([...batch, single])).toMatchObject({ kind: 'completed' });
    await Promise.all(batch);
    await shared.close();
  }));

test.each(Object.keys(kinds))('%s are not held to the size of a pool that pipelines', (kind) =>
  simulated(async (_shared, env, engine) => {
    const shared = behindPool(env, engine, true);
    const call = kinds[kind]!(shared, 'x');
    const timeOf = async (keys: string[]): Promise<number> => {
      const since = env.clock.monotonic();
      await Promise.all(keys.map(call));
      return env.clock.monotonic() - since;
    };
    const aloneMs = await timeOf(['alone']);
    expect((await timeOf(names(640))) / aloneMs).toBeLessThan(15);
    await shared.close();
  }),
);

test('steps that resume together queue for their once', () =>
  simulated(async (_shared, env, engine) => {
    const [shared, back] = [behindPool(env, engine), sleep(env, 200_000)];
    const sagas = shared.sagas('orders', [{ name: 'pay', run: (_, { once }) => back.then(() => once(() => 1)) }]);
    const held = await shared.lock('other').acquire();
    await Promise.all(names(300).map((id) => sagas.run(id, {})));
    expect(held.signal.aborted).toBe(false);
    await held.release();
    await shared.close();
  }));

test('steps that are queued at close use up no attempt', () =>
  simulated(async (next, env, engine) => {
    const [shared, work] = [behindPool(env, engine, true), vi.fn(() => sleep(env, 3000))];
    const runAll = (on: Coordinator) => {
      const sagas = on.sagas('orders', [
        { name: 'pay', attemptsMax: 1, compensate() {}, run: (_, { once }) => once(work) },
      ]);
      void sagas.recover();
      return Promise.all(names(100).map(async (id) => (await sagas.run(id, {})).kind));
    };
    runAll(shared).catch(() => {});
    await sleep(env, 3000);
    await shared.close();
    expect(work).toHaveBeenCalledTimes(16);
    expect(new Set(await runAll(next))).toEqual(new Set(['completed']));
    await next.close();
  }));

test('on an unlimited pool, no step waits for other transactions', () =>
  simulated(async (_shared, env, engine) => {
    const [shared, work] = [behindPool(env, engine, true), vi.fn(() => sleep(env, 20_000))];
    Object.assign(engine.meters.pool!, { connectionsMax: undefined });
    const sagas = shared.sagas('orders', [{ name: 'pay', run: (_, { once }) => once(work) }]);
    const ends = Promise.all(names(50).map((id) => sagas.run(id, {})));
    await sleep(env, 10_000);
    expect(work).toHaveBeenCalledTimes(50);
    await ends;
  }));

test('no lock is lost on a large pool in front of a pooler with few connections', () =>
  simulated(async (_shared, env, engine) => {
    const shared = behindPool(env, engine);
    Object.assign(engine.leases, { maxConcurrentAcquires: 400 });
    const held = await shared.lock('other').acquire();
    await Promise.all(names(6).flatMap((name) => names(60).map(kinds['sagas']!(shared, name))));
    expect(held.signal.aborted).toBe(false);
    await held.release();
    await shared.close();
  }));

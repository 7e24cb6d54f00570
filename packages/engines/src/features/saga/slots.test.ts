import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** Each saga takes as many milliseconds as its input. */
const sagasOf = (shared: Coordinator, env: EngineEnv) =>
  shared.sagas<number>('s', [{ name: 'a', run: ({ input }) => sleep(env, input) }]);

test.each([
  ['the result of its step', 7000],
  ['that result and the scans for it', 20_000],
])('a saga continues beside a long one after the backend has refused %s', (_what, refusedMs) =>
  simulated(async (shared, env, { logs, records }) => {
    const sagas = sagasOf(shared, env);
    const long = sagas.run('long', 100_000);
    const hit = sagas.run('hit', 1000).catch(({ code }) => code);
    await sleep(env, 500);
    const spies = [vi.spyOn(logs, 'append'), vi.spyOn(records, 'list')];
    for (const spy of spies) spy.mockRejectedValue(new EngineError('refused', 'permission denied'));
    await sleep(env, refusedMs);
    for (const spy of spies) spy.mockRestore();
    await sleep(env, 10_000);
    expect([await hit, await shared.openSagas()]).toMatchObject(['refused', [{ id: 'long' }]]);
    expect([await sagas.run('hit', 1000), await long]).toMatchObject([{ kind: 'completed' }, { kind: 'completed' }]);
  }),
);

test('a free slot is found with few requests while 200 are held', () =>
  simulated(async (shared, env, engine) => {
    const others = Array.from({ length: 200 }, (_, i) => sagasOf(new Coordinator(engine, env), env).run(`${i}`, 2000));
    await sleep(env, 1000);
    const acquire = vi.spyOn(engine.leases, 'acquire');
    await sagasOf(shared, env).run('one more', 0);
    expect(acquire.mock.calls.length).toBeLessThan(20);
    expect(new Set((await Promise.all(others)).map(({ kind }) => kind))).toEqual(new Set(['completed']));
  }));

const tenant = new AsyncLocalStorage<string>();
const steps = [{ name: 'book', run: () => tenant.getStore() }];
const bookedAs = (name: string) => ({ results: new Map([['book', name]]) });

test.each(['declared', 'recovering'])(
  'an abandoned saga that a request finds resumes in the async context of %s',
  (name) =>
    simulated(async (old, env, engine) => {
      const slow = old.sagas('orders', [{ name: 'book', run: (_, { signal }) => sleep(env, 60_000, signal) }]);
      slow.run('left', {}).catch(() => {});
      const next = new Coordinator(engine, env);
      const orders = tenant.run('declared', () => next.sagas('orders', steps));
      if (name === 'recovering') void tenant.run(name, () => orders.recover());
      await sleep(env, 500);
      await old.close();
      expect(await tenant.run('request', () => orders.run('own', {}))).toMatchObject(bookedAs('request'));
      expect(await orders.run('left', {})).toMatchObject(bookedAs(name));
      await next.close();
    }),
);

test('sagas that are just starting are not mistaken for abandoned ones', () =>
  simulated(async (shared, env, { records, logs }) => {
    const [list, append] = [records.list.bind(records), logs.append.bind(logs)];
    vi.spyOn(records, 'list').mockImplementation((prefix) => sleep(env, 10).then(() => list(prefix)));
    vi.spyOn(logs, 'append').mockImplementation((...given) => sleep(env, 20).then(() => append(...given)));
    const orders = shared.sagas('orders', steps);
    const ends = await Promise.all(['a', 'b'].map((id) => tenant.run(id, () => orders.run(id, {}))));
    expect(ends).toMatchObject([bookedAs('a'), bookedAs('b')]);
  }));

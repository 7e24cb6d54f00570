import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** Each takes as long as its input says. */
const sagasOf = (shared: Coordinator, env: EngineEnv) =>
  shared.sagas<number>('s', [{ name: 'a', run: ({ input }) => sleep(env, input) }]);

test.each([
  ['the end of its step', 7000],
  ['that, and the looks for it', 20_000],
])('a saga goes on beside a long one after the engine has refused %s', (_what, refusedMs) =>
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
    expect([await sagas.run('hit', 0), await long]).toMatchObject([{ kind: 'completed' }, { kind: 'completed' }]);
  }),
);

test('a place is found with few questions beside 200 that are taken', () =>
  simulated(async (shared, env, engine) => {
    const others = Array.from({ length: 200 }, (_, i) => sagasOf(new Coordinator(engine, env), env).run(`${i}`, 2000));
    await sleep(env, 1000);
    const acquire = vi.spyOn(engine.leases, 'acquire');
    await sagasOf(shared, env).run('one more', 0);
    expect(acquire.mock.calls.length).toBeLessThan(20);
    expect(new Set((await Promise.all(others)).map(({ kind }) => kind))).toEqual(new Set(['completed']));
  }));

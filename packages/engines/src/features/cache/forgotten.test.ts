import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

test.each(['staleMs', 'staleIfErrorMs'])('what another instance has forgotten does not stand in for %s', (option) =>
  simulated(async (shared, env, engine) => {
    await using other = new Coordinator(engine, env);
    const load = vi.fn().mockResolvedValueOnce('ada').mockRejectedValue(new Error('no such user'));
    const options = { freshMs: 500, [option]: 3_600_000 };
    const users = shared.cache('users', load, options);
    await users.get('7');
    await other.cache('users', load, options).invalidate('7');
    await sleep(env, 1000);
    await users.get('7').catch(() => {});
    await sleep(env, 2000);
    await expect(users.get('7')).rejects.toThrow('no such user');
  }),
);

test('where the engine may lose a value, the copy stands in until it is forgotten', () =>
  simulated(async (_shared, env, engine) => {
    Object.assign(engine.records, { isVolatile: true });
    await using one = new Coordinator(engine, env);
    await using other = new Coordinator(engine, env);
    const load = vi.fn().mockResolvedValueOnce('ada').mockRejectedValue(new Error('down'));
    const options = { freshMs: 500, staleIfErrorMs: 3_600_000, onError: () => {} };
    const users = one.cache('users', load, options);
    await users.get('7');
    const { revision } = (await engine.records.get('cache/users/7'))!;
    await engine.records.put('cache/users/7', undefined, revision);
    await sleep(env, 1000);
    expect(await users.get('7')).toBe('ada');
    await other.cache('users', load, options).invalidate('7');
    await sleep(env, 5000);
    await expect(users.get('7')).rejects.toThrow('down');
  }));

test('nor does one stand in that was forgotten while it was fetched', () =>
  simulated(async (shared, env, engine) => {
    await using other = new Coordinator(engine, env);
    const options = { freshMs: 500, staleIfErrorMs: 3_600_000 };
    const load = vi.fn().mockRejectedValue(new Error('no such user'));
    load.mockImplementationOnce(() =>
      other
        .cache('users', load, options)
        .invalidate('7')
        .then(() => 'ada'),
    );
    const users = shared.cache('users', load, options);
    await users.get('7');
    await sleep(env, 1000);
    await expect(users.get('7')).rejects.toThrow('no such user');
  }));

test('what one module forgets, another that has declared the same cache has forgotten too', () =>
  simulated(async (shared) => {
    let rate = 1;
    const [one, same, other] = ['rates', 'rates', 'fees'].map((name) =>
      shared.cache(name, () => rate, { freshMs: 60_000 }),
    );
    await Promise.all([same!.get('eur'), other!.get('eur')]);
    rate = 2;
    await one!.invalidate('eur');
    expect([await same!.get('eur'), await other!.get('eur')]).toEqual([2, 1]);
  }));

import { expect, test, vi } from 'vitest';
import { Coordinator } from './coordinator.ts';
import { EngineError } from './engine-error.ts';
import type { Claim } from './once/claims.ts';
import type { Records } from './ports.ts';
import { simulated } from './simulated.fixture.ts';
import { type EngineEnv, pause } from './world.ts';

const denied = new EngineError('refused', 'Redis: NOPERM no');

function denyWrites(env: EngineEnv, records: Records, forMs: number): void {
  const put = vi.spyOn(records, 'put').mockRejectedValue(denied);
  void pause(env, forMs).then(() => put.mockRestore());
}

test.each([
  [300, 'paid'],
  [20_000, 'refused, applied'],
])('once keeps its answer when a right is away for %i ms', (forMs, first) =>
  simulated(async (shared, env, engine) => {
    const pay = (): string => {
      denyWrites(env, engine.records, forMs);
      return 'paid';
    };
    expect(await shared.once('k', pay).catch(({ code, outcome }) => `${code}, ${outcome}`)).toBe(first);
    await pause(env, 30_000);
    expect(await new Coordinator(engine, env).once('k', () => 'twice')).toBe('paid');
  }),
);

test.each([300, 20_000])('so does a request, for %i ms', (forMs) =>
  simulated(async (shared, env, { records }) => {
    const claim = () => shared.claim('k', 'f', undefined, undefined, 'broken off');
    const first = (await claim()) as Claim;
    denyWrites(env, records, forMs);
    await Promise.allSettled([first.keep('paid', 'too large'), pause(env, 30_000)]);
    expect(await claim()).toBe('paid');
  }),
);

test('a request that is refused before its handler leaves its key free', () =>
  simulated(async (shared, env, { records }) => {
    const claim = () => shared.claim('k', 'f', undefined, 60_000, 'broken off');
    vi.spyOn(records, 'expire').mockRejectedValueOnce(new EngineError('not-prepared', 'no table'));
    await expect(claim()).rejects.toMatchObject({ outcome: 'not-applied' });
    await pause(env, 100);
    expect(await claim()).toHaveProperty('keep');
  }));

test('a job is not run again for a right that was away as it ended', () =>
  simulated(async (shared, env, { records }) => {
    const job = await shared.job('x', { everyMs: 1e10 }, () => denyWrites(env, records, 3000));
    await job.runNow();
    await pause(env, 200_000);
    expect(await job.history()).toMatchObject([{ outcome: 'done', attempts: 1 }]);
  }));

test.each(['begun', 'started'])(
  'a saga that is denied one question after it was %s may go on, and is completed',
  (after) =>
    simulated(async (shared, _env, { logs, records }) => {
      const sagas = shared.sagas('s', [{ name: 'a', run: () => 1, compensate() {} }]);
      const append = logs.append.bind(logs);
      logs.append = (log, position, ...rest) => {
        if (after === 'begun' && position === 0n) vi.spyOn(records, 'get').mockRejectedValueOnce(denied);
        if (after === 'started' && position === 1n) vi.spyOn(logs, 'append').mockRejectedValueOnce(denied);
        return append(log, position, ...rest);
      };
      await expect(sagas.run('x', 1)).rejects.toMatchObject({ code: 'refused', outcome: 'unknown' });
      void sagas.recover();
      expect(await sagas.run('x', 1)).toMatchObject({ kind: 'completed' });
      await shared.close();
    }),
);

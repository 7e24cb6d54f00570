import { expect, onTestFinished, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { PortLink } from '../../conformance/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Sagas } from './sagas.ts';

test('a saga goes on once the engine takes again what it has refused while the saga was taken over', () =>
  simulated(async (dying, env, engine) => {
    let [isUp, done] = [false, 0];
    const steps = [{ name: 'a', run: () => (isUp ? ++done : Promise.reject(new Error('away'))) }];
    void Promise.allSettled([dying.sagas('s', steps).run('x', 1)]);
    await sleep(env, 500);
    await dying.close();
    isUp = true;
    const { append } = engine.logs;
    engine.logs.append = () => Promise.reject(new EngineError('refused', 'permission denied'));
    const other = new Coordinator(engine, env);
    void other.sagas('s', steps).recover();
    await sleep(env, 12_000);
    engine.logs.append = append;
    await sleep(env, 60_000);
    expect(done).toBe(1);
    await other.close();
  }));

test.each(['idle', 'busy'])(
  'a saga goes on at an instance that has its steps, beside an older one that is %s',
  (older) =>
    simulated(async (old, env, engine) => {
      let [isUp, done] = [false, 0];
      const steps = [{ name: 'a', run: () => (isUp ? ++done : Promise.reject(new Error('away'))) }];
      const [dying, other] = [new Coordinator(engine, env), new Coordinator(engine, env)];
      const first = old.sagas('s', [{ name: 'a', run: () => sleep(env, 400) }]);
      void first.recover();
      void Promise.allSettled([dying.sagas('s', steps, { version: 2 }).run('x', 1)]);
      await sleep(env, 500);
      await dying.close();
      isUp = true;
      // The older one takes the place that is free now, and has work for it all the time.
      const work = Array.from({ length: older === 'busy' ? 300 : 0 }, async (_, i) => {
        await sleep(env, 200 * i);
        return (await first.run(`old ${i}`, 1)).kind;
      });
      await sleep(env, 100);
      void other.sagas('s', steps, { version: 2 }).recover();
      await sleep(env, 30_000);
      expect(done).toBe(1);
      expect((await Promise.all(work)).filter((kind) => kind !== 'completed')).toEqual([]);
      await Promise.all([old.close(), other.close()]);
    }),
);

test('a verdict that is none is refused with what one looks like', () =>
  simulated(async (shared) => {
    const sagas = shared.sagas('s', [{ name: 'a', run: () => 1 }]);
    await expect(sagas.retry('x', null as never)).rejects.toThrow("verdict must be { kind: 'applied', result }");
  }));

test('an instance warns once for each version that it lacks, with the id of a saga', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  return simulated(async (dying, env, engine) => {
    const steps = [{ name: 'a', run: () => Promise.reject(new Error('away')) }];
    for (const version of [2, 3]) {
      const sagas = dying.sagas('s', steps, { version });
      void Promise.allSettled(['x', 'y', 'z'].map((id) => sagas.run(`${id}${version}`, 1)));
    }
    await sleep(env, 500);
    await dying.close();
    const other = new Coordinator(engine, env);
    void other.sagas('s', steps).recover();
    await sleep(env, 30_000);
    const told = warn.mock.calls.map(
      ([text]) => /^saga [xyz](\d) of s was started with version \1/.exec(`${text}`)?.[1],
    );
    expect(told.sort()).toEqual(['2', '3']);
    expect((await other.openSagas()).map(({ version }) => version).sort()).toEqual([2, 2, 2, 3, 3, 3]);
    await other.close();
  });
});

test('a saga goes on from what its journal has when a failover has lost the last entries', () =>
  simulated(async (shared, _env, engine) => {
    const did: string[] = [];
    const failOver = async (): Promise<void> => {
      const kept = await engine.logs.read('saga/s/log/x', 0n, 2);
      await engine.logs.remove!('saga/s/log/x');
      for (const [at, entry] of kept.entries()) await engine.logs.append('saga/s/log/x', BigInt(at), entry);
    };
    const steps = ['reserve', 'pay', 'ship'].map((name) => ({
      name,
      run: () => (did.push(name) === 2 ? failOver() : undefined),
    }));
    expect(await shared.sagas('s', steps).run('x', 1)).toMatchObject({ kind: 'completed' });
    expect(did).toEqual(['reserve', 'pay', 'reserve', 'pay', 'ship']);
    await shared.close();
  }));

test('close does not wait for a place that is won as it is called', () =>
  simulated(async (_shared, env, engine) => {
    for (let turns = 0; turns < 60; turns++) {
      const shared = new Coordinator(engine, env);
      const run = Promise.allSettled([shared.sagas(`s${turns}`, [{ name: 'a', run: () => 1 }]).run('x', 1)]);
      for (let turn = 0; turn < turns; turn++) await undefined;
      const since = env.clock.monotonic();
      await shared.close({ timeoutMs: 3000 });
      expect(env.clock.monotonic() - since, `after ${turns} turns`).toBeLessThan(3000);
      await run;
    }
  }));

test.each(['began it', 'let it go on'])(
  'a saga stays with its living runner, though another has died as it %s',
  (what) =>
    simulated(async (dying, env, engine) => {
      let [isUp, calls] = [what === 'began it', 0];
      const run = (): Promise<unknown> => (isUp ? sleep(env, 60_000 * ++calls) : Promise.reject(new Error('away')));
      const steps = [
        { name: 'first', run() {} },
        { name: 'slow', run },
      ];
      const ask = (shared: Coordinator) =>
        shared.sagas('s', steps)[what === 'began it' ? 'run' : 'retry']('x', undefined);
      if (!isUp) expect(await dying.sagas('s', steps).run('x', undefined)).toMatchObject({ kind: 'stuck' });
      isUp = true;
      vi.spyOn(engine.logs, 'append').mockReturnValueOnce(new Promise(() => {}));
      void Promise.allSettled([ask(dying)]);
      await sleep(env, 100);
      const [living, third] = [new Coordinator(engine, env), new Coordinator(engine, env)];
      const ended = ask(living);
      await sleep(env, 100);
      await dying.close({ timeoutMs: 1 });
      void third.sagas('s', steps).recover();
      expect([(await ended).kind, calls]).toEqual(['completed', 1]);
      await Promise.all([living.close(), third.close()]);
    }),
);

test('a saga whose step ends its process again and again is undone, and not those that die beside it', () =>
  simulated(async (_shared, env, engine) => {
    const ids = ['a', 'bad', 'c', 'd'];
    const start = (): Sagas<never, string> => {
      const link = new PortLink();
      const run = async ({ input }: { readonly input: string }): Promise<void> => {
        await sleep(env, 300);
        if (input === 'bad') link.set('hold');
        if (input === 'bad') start();
        await sleep(env, 1200);
      };
      const sagas = new Coordinator(link.before<never>(engine), env).sagas<string>('s', [
        { name: 'a', run, compensate() {} },
      ]);
      sagas.recover().catch(() => {});
      return sagas;
    };
    const first = start();
    for (const id of ids) first.run(id, id).catch(() => {});
    await sleep(env, 120_000);
    const onlooker = new Coordinator(engine, env).sagas('s', [{ name: 'a', run() {} }]);
    const ends = await Promise.all(ids.map((id) => onlooker.run(id, id)));
    expect(ends.map(({ kind }) => kind)).toEqual(['completed', 'compensated', 'completed', 'completed']);
  }));

test('a saga goes on when an entry is refused though nobody else has written', () =>
  simulated(async (shared, _env, engine) => {
    const refuse = (): void => void vi.spyOn(engine.logs, 'append').mockResolvedValueOnce(false);
    const steps = [{ name: 'pay', run: vi.fn().mockImplementationOnce(refuse) }];
    expect(await shared.sagas('s', steps).run('x', 1)).toMatchObject({ kind: 'completed' });
    await shared.close();
  }));

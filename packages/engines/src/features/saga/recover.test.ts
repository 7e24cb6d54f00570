import { SagaRefusal } from '@quorate/patterns/transactions';
import { expect, onTestFinished, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { PortLink } from '../../conformance/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Sagas } from './sagas.ts';

test('a saga continues when the backend accepts writes again that it refused during the takeover', () =>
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
  'a saga continues on an instance that has its steps, beside an older one that is %s',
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
      // The older instance acquires the free slot and keeps it busy.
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

test('a malformed verdict is rejected with the expected form', () =>
  simulated(async (shared) => {
    const sagas = shared.sagas('s', [{ name: 'a', run: () => 1 }]);
    await expect(sagas.retry('x', null as never)).rejects.toThrow("verdict must be { kind: 'applied', result }");
  }));

test('an instance warns once per unknown version, with the id of a saga', () => {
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

test('a saga continues from its journal after a failover has lost the last entries', () =>
  simulated(async (shared, _env, engine) => {
    const did: string[] = [];
    const failOver = async (): Promise<void> => {
      const kept = await engine.logs.read('saga/s/log/x', 0n, 2);
      await engine.logs.remove('saga/s/log/x');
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

test('close() does not wait for a slot that is acquired at the same moment', () =>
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
  'a saga stays with its live runner although another process crashed as it %s',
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

test('a saga whose step keeps crashing the process is compensated, and the other sagas of that process are not', () =>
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

test('a saga continues if an append is refused although no other runner has written', () =>
  simulated(async (shared, _env, engine) => {
    const refuse = (): void => void vi.spyOn(engine.logs, 'append').mockResolvedValueOnce(false);
    const steps = [{ name: 'pay', run: vi.fn().mockImplementationOnce(refuse) }];
    expect(await shared.sagas('s', steps).run('x', 1)).toMatchObject({ kind: 'completed' });
    await shared.close();
  }));

test('close() stops the wait for a saga that was taken over, although its step continues', () =>
  simulated(async (first, env, engine) => {
    const run = vi.fn(() => sleep(env, 600_000));
    const steps = [{ name: 'pay', run, compensate() {} }];
    first
      .sagas('orders', steps)
      .run('7', 1)
      .catch(() => {});
    await sleep(env, 1000);
    await first.close({ timeoutMs: 300 });
    const second = new Coordinator(engine, env);
    const sagas = second.sagas('orders', steps);
    sagas.run('8', 1).catch(() => {});
    while (run.mock.calls.length < 3) await sleep(env, 1000);
    const waiting = sagas.run('7', 1).catch(({ code }) => code);
    await sleep(env, 1000);
    await second.close({ timeoutMs: 300 });
    expect(await Promise.race([waiting, sleep(env, 5000)])).toBe('closed');
  }));

/** Wraps ports so that they respond slowly, and not at all after a number of requests. */
function dying(env: EngineEnv, questions: number): <Port extends object>(port: Port) => Port {
  let left = questions;
  const never = new Promise<never>(() => {});
  return (port) =>
    new Proxy(port, {
      get: (_port, name) =>
        /^(get|put|list|expire|read|append|remove|take|renew|release)$/.test(String(name))
          ? async (...given: unknown[]) => {
              if (left-- <= 0) return never;
              const answer = await Reflect.apply(Reflect.get(port, name) as () => unknown, port, given);
              return sleep(env, 10).then(() => answer);
            }
          : undefined,
    });
}

test('if one of two callers with the same id crashes at any request, no step runs after the end and nothing is left behind', async () => {
  for (let questions = 1; questions <= 28; questions++)
    for (let laterMs = 5; laterMs < 10 * questions; laterMs += 10)
      await simulated(async (living, env, engine) => {
        let calls = 0;
        const steps = [
          { name: 'reserve', run: () => calls++, compensate: () => calls++ },
          { name: 'pay', run: () => Promise.reject(new SagaRefusal('declined')) },
        ];
        const far = dying(env, questions);
        const ports = { leases: far(engine.leases), records: far(engine.records), logs: far(engine.logs) };
        const other = new Coordinator({ name: 'memory', guarantees: engine.guarantees, ...ports }, env);
        void Promise.allSettled([other.sagas('s', steps).run('x', 1)]);
        const sagas = living.sagas('s', steps);
        void sagas.recover();
        await sleep(env, laterMs);
        await sagas.run('x', 1);
        calls = 0;
        await sleep(env, 30_000);
        const left = [
          ...(await engine.records.list('saga/s/open/')),
          ...(await engine.logs.read('saga/s/log/x', 0n, 1)),
        ];
        expect({ questions, laterMs, calls, left }).toEqual({ questions, laterMs, calls: 0, left: [] });
        await living.close();
      });
});

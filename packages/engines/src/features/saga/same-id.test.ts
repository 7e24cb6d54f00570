import { SagaRefusal } from '@quorate/patterns/transactions';
import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';

/** Ports that answer slowly, and after so many questions no more. */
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

test('of two who ask for one id, one dies at any question: no step comes after the end, and nothing is left', async () => {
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

import { expect, test } from 'vitest';
import { Coordinator } from '../coordinator.ts';
import { EngineError } from '../engine-error.ts';
import { simulated } from '../simulated.fixture.ts';
import { pause } from '../world.ts';

test('a saga goes on once the engine takes again what it has refused while the saga was taken over', () =>
  simulated(async (dying, env, engine) => {
    let [isUp, done] = [false, 0];
    const steps = [{ name: 'a', run: () => (isUp ? ++done : Promise.reject(new Error('away'))) }];
    void Promise.allSettled([dying.sagas('s', steps).run('x', 1)]);
    await pause(env, 500);
    await dying.close();
    isUp = true;
    const { append } = engine.logs;
    engine.logs.append = () => Promise.reject(new EngineError('refused', 'permission denied'));
    const other = new Coordinator(engine, env);
    void other.sagas('s', steps).recover();
    await pause(env, 3000);
    engine.logs.append = append;
    await pause(env, 60_000);
    expect(done).toBe(1);
    await other.close();
  }));

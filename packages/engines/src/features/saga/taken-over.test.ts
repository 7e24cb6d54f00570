import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

test('close ends the waiting for a saga that was taken over, though its step goes on', () =>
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

import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

test.each([20_000, 21_500, 23_000])(
  'a waiter whose subscription ends after %i ms asks soon, not at the end of a long pause',
  (endMs) =>
    simulated(async (shared, env, engine) => {
      const held = await shared.lock('x', { ttlMs: 60_000 }).acquire();
      const cut = new AbortController();
      const released = engine.leases.released.bind(engine.leases);
      engine.leases.released = (name) => released(name, cut.signal);
      const waiting = new Coordinator(engine, env).lock('x').run(() => env.clock.monotonic());
      await sleep(env, endMs);
      cut.abort();
      await held.release();
      const freeAt = env.clock.monotonic();
      expect((await waiting) - freeAt).toBeLessThan(700);
    }),
);

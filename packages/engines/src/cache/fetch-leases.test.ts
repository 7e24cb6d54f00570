import { expect, test } from 'vitest';
import { PortLink } from '../conformance/index.ts';
import { Coordinator } from '../coordinator.ts';
import { simulated } from '../simulated.fixture.ts';
import { pause } from '../world.ts';

test('nobody waits for the lease of one whom the engine left just after it gave that', () =>
  simulated(async (shared, env, engine) => {
    const [link, take] = [new PortLink(), engine.leases.take.bind(engine.leases)];
    const cut = new Coordinator(link.before<never>(engine), env);
    engine.leases.take = (request) => {
      engine.leases.take = take;
      return take(request).finally(() => link.set('cut'));
    };
    const options = { freshMs: 300, onError: () => {} };
    expect(await cut.cache('rates', () => 1, options).get('EUR')).toBe(1);
    await pause(env, 2000);
    link.set('pass');
    await pause(env, 1500);
    const since = env.clock.monotonic();
    expect(await shared.cache('rates', () => 2, options).get('EUR')).toBe(2);
    expect(env.clock.monotonic() - since).toBeLessThan(100);
    await Promise.all([cut.close(), shared.close()]);
  }));

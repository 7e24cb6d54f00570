import { expect, test } from 'vitest';
import { EngineError } from '../engine-error.ts';
import { simulated } from '../simulated.fixture.ts';
import { pause } from '../world.ts';

test.each(['asks for it again', 'renews another'])(
  'a release that has met an outage is made up for when its process %s',
  (how) =>
    simulated(async (shared, env, engine) => {
      const release = engine.leases.release.bind(engine.leases);
      const lock = shared.lock('x', { ttlMs: 600_000 });
      if (how === 'renews another') await shared.lock('other').take();
      await lock.run(() => {
        engine.leases.release = () => Promise.reject(new EngineError('unavailable', 'away'));
      });
      engine.leases.release = release;
      if (how === 'renews another') await pause(env, 4000);
      else await lock.run(() => {}, { waitMaxMs: 1000 });
      expect(await shared.locks('x')).toEqual([]);
      await shared.close({ timeoutMs: 1 });
    }),
);

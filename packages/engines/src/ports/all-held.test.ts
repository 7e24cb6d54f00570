import { expect, test } from 'vitest';
import { simulated } from '../api/simulated.fixture.ts';
import { sleep } from '../runtime/async/time.ts';

test('each page of a lock listing has its own timeout', () =>
  simulated(async (shared, env, engine) => {
    const heldPart = async (_prefix: string, from = 'bab') => {
      await sleep(env, 4000);
      return { held: [{ name: from[0], token: 1n }], next: from.slice(1) || undefined };
    };
    Object.assign(engine.leases, { heldPart });
    expect(await shared.locks()).toMatchObject([{ name: 'a' }, { name: 'b' }]);
  }));

import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('after close nobody waits for a step that does not heed its signal', () =>
  simulated(async (shared, env) => {
    const running = shared.sagas('orders', [{ name: 'pay', run: () => new Promise(() => {}) }]).run('7', {});
    const [end] = await Promise.allSettled([running, sleep(env, 1000).then(() => shared.close())]);
    expect(end).toMatchObject({ reason: { code: 'closed', outcome: 'unknown' } });
  }, 20_000));

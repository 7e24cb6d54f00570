import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { type EngineEnv, sleep } from '../async/time.ts';
import { StalledRequests } from './stalled-requests.ts';

/** A pool of four, half of which is held by requests for `a` that respond after `blockedMs`. */
async function stall(env: EngineEnv, blockedMs: number): Promise<StalledRequests> {
  const requests = new StalledRequests(env, 4);
  for (const _ of [1, 2]) void requests.send('get', 'a', () => sleep(env, blockedMs));
  await sleep(env, 2000);
  return requests;
}

test('only a repeated request waits for the stalled ones, and is sent when they end', () =>
  simulated(async (_, env) => {
    const requests = await stall(env, 4000);
    const startedAt = env.clock.monotonic();
    const waitedS = (method: string, name: string): Promise<number> =>
      requests.send(method, name, async () => Math.round((env.clock.monotonic() - startedAt) / 1000));
    const [repeat, otherName, otherMethod] = await Promise.all([
      waitedS('get', 'a'),
      waitedS('get', 'b'),
      waitedS('put', 'a'),
    ]);
    expect({ repeat, otherName, otherMethod }).toEqual({ repeat: 2, otherName: 0, otherMethod: 0 });
  }));

test.each([[['a', 'b']], [[{ name: 'a' }]], [[{ key: 'a' }]]])('a repeated request for the list %j waits too', (list) =>
  simulated(async (_, env) => {
    const requests = new StalledRequests(env, 4);
    for (const _ of [1, 2]) void requests.send('each', list, () => sleep(env, 3_000_000));
    await sleep(env, 2000);
    await expect(requests.send('each', list, async () => 'sent')).rejects.toMatchObject({ outcome: 'not-applied' });
  }),
);

test('requests that have waited are not all sent at once', () =>
  simulated(async (_, env) => {
    const requests = await stall(env, 4000);
    let [inFlight, inFlightMax] = [0, 0];
    const send = async (): Promise<void> => {
      inFlightMax = Math.max(inFlightMax, ++inFlight);
      await sleep(env, 100);
      inFlight -= 1;
    };
    await Promise.all(Array.from({ length: 10 }, () => requests.send('get', 'a', send)));
    expect(inFlightMax).toBe(2);
  }));

test('behind dead connections, a request is rejected unsent, until one is let through after five minutes', () =>
  simulated(async (_, env) => {
    const requests = await stall(env, 3_000_000);
    await expect(requests.send('get', 'a', async () => 'sent')).rejects.toMatchObject({ outcome: 'not-applied' });
    await sleep(env, 300_000);
    expect(await requests.send('get', 'a', async () => 'sent')).toBe('sent');
  }));

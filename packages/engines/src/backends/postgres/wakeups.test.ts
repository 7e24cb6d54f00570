import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { ReleaseSubscription } from '../support/leases/release-subscription.ts';
import { tablesIn } from './schema.ts';
import { type WakeupOptions, Wakeups } from './wakeups.ts';

/** Returns the times of the notifications for calls at the given times. */
const notified = (
  times: readonly number[],
  method: 'notify' | 'notifyAfterTransaction' = 'notifyAfterTransaction',
): Promise<number[]> =>
  simulated(async (_shared, env) => {
    const [startedAt, sent] = [env.clock.monotonic(), [] as number[]];
    const query = async (): Promise<[]> => {
      sent.push(Math.round(env.clock.monotonic() - startedAt));
      return [];
    };
    const wakeups = new Wakeups({ env, query, tables: tablesIn(undefined), isPool: true } as unknown as WakeupOptions);
    await Promise.all(times.map((at) => sleep(env, at).then(() => wakeups[method]('topic'))));
    await sleep(env, 1000);
    return sent;
  });

test('a transaction does not wait for the last delay of an earlier one', async () => {
  const later = (await notified([0, 100])).filter((at) => at > 100);
  expect({ count: later.length, isPrompt: later[0]! < 110 }).toEqual({ count: 3, isPrompt: true });
});

test('calls that are a few milliseconds apart are not delayed, also after a burst', async () => {
  const times = [...Array.from({ length: 50 }, () => 0), 10, 13, 16, 19];
  expect((await notified(times, 'notify')).slice(-3)).toEqual([13, 16, 19]);
});

test('a stream of calls is merged into few notifications', async () => {
  const times = Array.from({ length: 600 }, (_, index) => index / 2);
  expect((await notified(times, 'notify')).length).toBeLessThan(40);
});

test('a steady flow of transactions neither starves nor floods the notifications', async () => {
  const during = (await notified(Array.from({ length: 300 }, (_, at) => at))).filter((at) => at < 300);
  expect(during.length).toBeGreaterThan(10);
  expect(during.length).toBeLessThanOrEqual(30);
});

test('a listener on the own channel is woken directly, and is left out of the notification', () =>
  simulated(async (_shared, env) => {
    const skipped: Record<string, unknown> = {};
    const query = async (statement: string, [topic, , channel]: string[]): Promise<[]> => {
      if (statement.startsWith('select pg_notify')) skipped[topic!] = channel;
      return [];
    };
    const own = { subscription: new ReleaseSubscription(async () => {}), channel: 'own' };
    const connection = { hold() {}, drop() {} };
    const options = { env, query, tables: tablesIn(undefined), connection, listener: () => own };
    const wakeups = new Wakeups(options as unknown as WakeupOptions);
    const stop = new AbortController();
    let woken = 0;
    const listening = (async () => {
      for await (const _ of wakeups.listen('local', stop.signal)) woken++;
    })();
    await sleep(env, 10);
    woken = 0;
    wakeups.notify('local');
    wakeups.notify('remote');
    await sleep(env, 10);
    stop.abort();
    await listening;
    expect({ woken, skipped }).toEqual({ woken: 1, skipped: { local: 'own', remote: '' } });
  }));

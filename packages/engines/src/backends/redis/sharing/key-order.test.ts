import { expect, test } from 'vitest';
import { redis } from '../redis.ts';

/** A fake client whose store commands are answered by calling `sent`, which returns their number. */
function opened(shape: object) {
  const answers: (() => void)[] = [];
  const call = async (...words: unknown[]): Promise<unknown> =>
    words.join().includes('states') ? new Promise((resolve) => answers.push(() => resolve(null))) : null;
  const sent = async (): Promise<number> => {
    await new Promise(setImmediate);
    return answers.splice(0).map((answer) => answer()).length;
  };
  return { shared: redis(Object.assign({ call }, shape)), sent };
}

test.each([
  ['one connection', {}, [3, 2, 1, 0]],
  ['a cluster', { isCluster: true }, [2, 1, 2, 1]],
  ['a pool', { totalClients: 1 }, [2, 1, 2, 1]],
])('with %s, calls on one key run concurrently only if they cannot be reordered', async (_what, shape, rounds) => {
  const { shared, sent } = opened(shape);
  const store = shared.store('states');
  const calls = [
    store.set('a', 1),
    store.set('b', 1),
    store.set('a', 2),
    store.get('a'),
    store.get('a'),
    store.delete('a'),
  ];
  expect([await sent(), await sent(), await sent(), await sent()]).toEqual(rounds);
  await Promise.all(calls);
});

test('close waits for queued writes', async () => {
  const { shared, sent } = opened({ isCluster: true });
  const ended: unknown[] = [];
  for (const value of [1, 2, 3])
    void shared
      .store('states')
      .set('a', value)
      .then(() => ended.push(value));
  const closed = shared.close().then(() => ended.push('closed'));
  while ((await sent()) > 0);
  await closed;
  expect(ended).toEqual([1, 2, 3, 'closed']);
});

test('close waits for calls on a text', async () => {
  const { shared, sent } = opened({});
  const ended: unknown[] = [];
  const texts = shared.store('states', { type: 'text' });
  for (const value of [1, 2, 3]) void texts.get('a').then(() => ended.push(value));
  const closed = shared.close().then(() => ended.push('closed'));
  while ((await sent()) > 0);
  await closed;
  expect(ended).toEqual([1, 2, 3, 'closed']);
});

test('a write made after the connection broke waits for the unanswered ones', async () => {
  const stream = { writable: true };
  const { shared, sent } = opened({ status: 'ready', stream });
  const store = shared.store('states');
  const first = store.set('a', 1);
  stream.writable = false;
  const later = [store.set('a', 2), store.set('a', 3)];
  expect([await sent(), await sent()]).toEqual([1, 2]);
  await Promise.all([first, ...later]);
});

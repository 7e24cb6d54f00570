import { expect, test } from 'vitest';
import { redis } from '../redis.ts';

test('with a cluster, a change waits for earlier calls about its key, and reads go together', async () => {
  const answers: (() => void)[] = [];
  const call = async (...words: unknown[]): Promise<unknown> =>
    words.join().includes('states') ? new Promise((resolve) => answers.push(() => resolve(null))) : null;
  const store = redis(Object.assign({ call }, { isCluster: true })).store('states');
  const sent = async (): Promise<number> => {
    await new Promise(setImmediate);
    return answers.splice(0).map((answer) => answer()).length;
  };
  const calls = [
    store.set('a', 1),
    store.set('b', 1),
    store.get('a'),
    store.get('a'),
    store.set('a', 2),
    store.get('a'),
  ];
  expect([await sent(), await sent(), await sent(), await sent()]).toEqual([2, 2, 1, 1]);
  await Promise.all(calls);
});

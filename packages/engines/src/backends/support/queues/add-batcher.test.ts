import { expect, test } from 'vitest';
import type { NewQueueJob } from '../../../ports/queue-store.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { microtasksDrained } from '../../../runtime/process/microtasks.ts';
import { AddBatcher } from './add-batcher.ts';

/** Each request stays in flight until the test ends it. */
function setUp() {
  const requests: { ids: string; end(error?: Error): void }[] = [];
  const timers: (() => void)[] = [];
  const at = (_: number, fire: () => void): Disposable => {
    timers.push(fire);
    return { [Symbol.dispose]() {} };
  };
  const env = { clock: { monotonic: () => 0 }, timers: { at } } as unknown as EngineEnv;
  const batcher = new AddBatcher(
    env,
    (_, jobs) =>
      new Promise((resolve, reject) => {
        const ids = jobs.map(({ id }) => id);
        requests.push({ ids: ids.join(''), end: (error) => (error ? reject(error) : resolve(ids)) });
      }),
  );
  const add = (id: string, dedupeKey?: string) => batcher.add('q', [{ id, data: '1', dedupeKey } as NewQueueJob]);
  /** Adds each job in a tick of its own. */
  const addApart = async (ids: string) => {
    const results = [];
    for (const id of ids) {
      results.push(add(id));
      await microtasksDrained();
    }
    return results;
  };
  return { add, addApart, requests, timers, sent: () => requests.map(({ ids }) => ids).join(' ') };
}

test('the calls of one tick share a request', async () => {
  const { add, sent } = setUp();
  for (const id of 'abc') void add(id);
  await Promise.resolve();
  void add('d');
  await microtasksDrained();
  expect(sent()).toBe('abcd');
});

test('jobs that wait for a request share the next one, and are not overtaken', async () => {
  const { add, addApart, requests, sent } = setUp();
  const [a, , c] = await addApart('abcd');
  expect(sent()).toBe('a b');
  requests[0]!.end();
  await a;
  void add('e');
  void add('f', 'dedupe');
  expect(sent()).toBe('a b cd e f');
  requests[2]!.end();
  expect(await c).toEqual(['c']);
});

test('requests that hang delay other jobs only briefly', async () => {
  const { addApart, timers, sent } = setUp();
  await addApart('abcd');
  timers[0]!();
  expect(sent()).toBe('a b cd');
});

test('a job that the server refuses fails alone', async () => {
  const { addApart, requests, timers, sent } = setUp();
  const [, , c, d] = await addApart('abcd');
  const refusal = new EngineError('refused', 'no');
  timers[0]!();
  requests[2]!.end(refusal);
  await new Promise(setImmediate);
  expect(sent()).toBe('a b cd c d');
  requests[3]!.end(refusal);
  requests[4]!.end();
  await expect(c).rejects.toBe(refusal);
  expect(await d).toEqual(['d']);
});

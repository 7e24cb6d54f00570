import { expect, test } from 'vitest';
import type { NewQueueJob } from '../../ports/queue-store.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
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
  return { add, requests, timers, sent: () => requests.map(({ ids }) => ids).join(' ') };
}

test('jobs that wait for a request share the next one, and are not overtaken', async () => {
  const { add, requests, sent } = setUp();
  const [a, , c] = [...'abcd'].map((id) => add(id));
  expect(sent()).toBe('a b');
  requests[0]!.end();
  await a;
  void add('e');
  void add('f', 'dedupe');
  expect(sent()).toBe('a b cd e f');
  requests[2]!.end();
  expect(await c).toEqual(['c']);
});

test('requests that hang delay other jobs only briefly', () => {
  const { add, timers, sent } = setUp();
  for (const id of 'abcd') void add(id);
  timers[0]!();
  expect(sent()).toBe('a b cd');
});

test('a job that the server refuses fails alone', async () => {
  const { add, requests, timers, sent } = setUp();
  const [, , c, d] = [...'abcd'].map((id) => add(id));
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

import { expect, test } from 'vitest';
import { memory } from '../../../backends/memory/memory.ts';
import type { AddedIds, NewQueueJob } from '../../../ports/queue-store.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { Context } from '../../../runtime/context.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { viewOf } from '../../../runtime/intercept.ts';
import { microtasksDrained } from '../../../runtime/process/microtasks.ts';
import { Queue } from '../queue.ts';

/** Each request stays in flight until the test ends it, and time passes only in `advance`. */
function setUp({ isPool = false, routeOf = (_queue: string, _job: NewQueueJob): number => 0 } = {}) {
  const requests: { data: string[]; end(error?: Error): void }[] = [];
  const timers = new Set<{ readonly at: number; fire(): void }>();
  let now = 0;
  const { backend, context } = memory();
  const env = {
    random: context.env.random,
    clock: { monotonic: () => now, wall: () => now },
    timers: {
      at(at: number, fire: () => void): Disposable {
        const timer = { at, fire };
        timers.add(timer);
        return { [Symbol.dispose]: () => void timers.delete(timer) };
      },
    },
  } as unknown as EngineEnv;
  const store = (_queue: string, jobs: readonly NewQueueJob[]): Promise<AddedIds> =>
    new Promise((resolve, reject) => {
      const end = (error?: Error): void => (error ? reject(error) : resolve(jobs.map(({ id }) => id)));
      requests.push({ data: jobs.map(({ data }) => JSON.parse(data)), end });
    });
  const own = { queues: { prefersBatches: true, routeOf, add: store }, meters: isPool ? { pool: {} } : undefined };
  const held = viewOf(backend, (name) => Reflect.get(name in own ? own : backend, name));
  const shared = new Context(held, env, { stats: false });
  const add = (data: string, options: object = {}, timeoutMs?: number): Promise<string> =>
    new Queue(shared, 'q', timeoutMs === undefined ? {} : { timeoutMs }).add(data, options);
  return {
    add,
    requests,
    sent: () => requests.map(({ data }) => data.join('')).join(' '),
    /** Adds each job in a tick of its own. */
    async addApart(letters: string) {
      const results = [];
      for (const letter of letters) {
        results.push(add(letter));
        await microtasksDrained();
      }
      return results;
    },
    async advance(ms: number) {
      await microtasksDrained();
      now += ms;
      for (const timer of [...timers]) if (timer.at <= now && timers.delete(timer)) timer.fire();
      await microtasksDrained();
    },
  };
}

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'added',
    ({ code, outcome }: EngineError) => `${code}, ${outcome}`,
  );

test('the calls of one tick share a request, even through different Queue objects', async () => {
  const { add, sent, advance } = setUp();
  for (const letter of 'abc') void add(letter);
  await Promise.resolve();
  void add('d');
  await advance(0);
  expect(sent()).toBe('abcd');
});

test('jobs that wait for a request share the next one, and are not overtaken', async () => {
  const { add, addApart, requests, sent } = setUp();
  const [a, , c, d] = await addApart('abcd');
  expect(sent()).toBe('a b');
  requests[0]!.end();
  await a;
  void add('e');
  void add('f', { dedupeKey: 'key' });
  expect(sent()).toBe('a b cd e f');
  requests[2]!.end();
  expect(await c).not.toBe(await d);
});

test('requests that hang delay other jobs only briefly', async () => {
  const { addApart, advance, sent } = setUp();
  await addApart('abcd');
  await advance(50);
  expect(sent()).toBe('a b cd');
});

test('calls with the same id, another timeout or another route do not share a request', async () => {
  const { add, advance, sent } = setUp({ routeOf: (_, { data }) => (data === '"y"' ? 1 : 0) });
  void add('a', { id: 'same' });
  void add('a', { id: 'same' });
  void add('b');
  void add('y');
  void add('c', {}, 1000);
  await advance(50);
  await advance(50);
  expect(sent()).toBe('a ab y c');
});

test('a job that the server refuses fails alone', async () => {
  const { add, advance, requests, sent } = setUp();
  const outcomes = [...'ab'].map((letter) => outcomeOf(add(letter)));
  const refusal = new EngineError('refused', 'no', { outcome: 'not-applied' });
  await advance(0);
  requests[0]!.end(refusal);
  await advance(0);
  expect(sent()).toBe('ab a b');
  requests[1]!.end(refusal);
  requests[2]!.end();
  expect(await Promise.all(outcomes)).toEqual(['refused, not-applied', 'added']);
});

test('a batch is retried as a whole, and a refusal after a lost response has an unknown outcome', async () => {
  const { add, advance, requests, sent } = setUp();
  const outcomes = [...'ab'].map((letter) => outcomeOf(add(letter)));
  const refusal = new EngineError('refused', 'no', { outcome: 'not-applied' });
  await advance(5000);
  await advance(100);
  requests[1]!.end(refusal);
  await advance(0);
  expect(sent()).toBe('ab ab a b');
  requests[2]!.end(refusal);
  requests[3]!.end();
  expect(await Promise.all(outcomes)).toEqual(['refused, unknown', 'added']);
});

test.each([
  { isPool: true, sizes: [100] },
  { isPool: false, sizes: [100, 100, 100, 50] },
])('a burst is sent one request at a time only on a pool (isPool: $isPool)', async ({ isPool, sizes }) => {
  const { add, advance, requests } = setUp({ isPool });
  for (let index = 0; index < 350; index++) void add(String(index));
  await advance(500);
  expect(requests.map(({ data }) => data.length)).toEqual(sizes);
  for (let index = 0; index < 4; index++) {
    requests[index]!.end();
    await advance(0);
  }
  expect(requests.flatMap(({ data }) => data)).toEqual(Array.from({ length: 350 }, (_, index) => String(index)));
});

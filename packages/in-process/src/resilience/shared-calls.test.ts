import { expect, test, vi } from 'vitest';
import { simulated } from '../platform/simulated.fixture.ts';
import { batched } from './batched.ts';
import { cached } from './cached.ts';
import { keyedMutex } from './keyed-mutex.ts';
import { singleFlight } from './single-flight.ts';

test('cached shares one load between callers, and returns a stale value while it reloads', async () => {
  const seen = await simulated(async (env, sleep) => {
    let loads = 0;
    const price = cached(async (name: string) => `${name} ${++loads}`, { env, freshMs: 5_000, staleMs: 60_000 });
    const answers = await Promise.all([price('tea'), price('tea')]);
    answers.push(await price('tea'));
    await sleep(6_000);
    answers.push(await price('tea'));
    await sleep(1);
    answers.push(await price('tea'));
    price.invalidate('tea');
    answers.push(await price('tea'), await price('milk'));
    return { answers, size: price.size };
  });
  expect(seen).toEqual({ answers: ['tea 1', 'tea 1', 'tea 1', 'tea 1', 'tea 2', 'tea 3', 'milk 4'], size: 2 });
});

test('a stale value is returned when loading fails, and an event is emitted', async () => {
  vi.useFakeTimers();
  try {
    const events: unknown[] = [];
    let isDown = false;
    const load = async ({ id }: { id: number }): Promise<Response> =>
      isDown ? new Response('busy', { status: 503 }) : new Response(`user ${id}`);
    const user = cached(load, { freshMs: 10, onEvent: ({ kind, key }) => void events.push([kind, key]) });
    expect(await (await user({ id: 7 })).text()).toBe('user 7');
    isDown = true;
    await vi.advanceTimersByTimeAsync(15);
    expect(await (await user({ id: 7 })).text()).toBe('user 7');
    await vi.advanceTimersByTimeAsync(100);
    expect((await user({ id: 7 })).status).toBe(503);
    expect(events).toEqual([['load-failed', { id: 7 }]]);
  } finally {
    vi.useRealTimers();
  }
});

test('concurrent callers each get a Response with a readable body', async () => {
  let calls = 0;
  const page = singleFlight(async (path: string) => {
    calls += 1;
    return new Response(path);
  });
  const answers = await Promise.all([page('/a'), page('/a'), page('/b')]);
  expect(await Promise.all(answers.map((answer) => answer.text()))).toEqual(['/a', '/a', '/b']);
  expect(calls).toBe(2);
  const config = singleFlight(() => ++calls);
  expect(await Promise.all([config(), config()])).toEqual([3, 3]);
});

test('a shared call is aborted only when its last caller aborts', async () => {
  const [one, other] = [new AbortController(), new AbortController()];
  let signal!: AbortSignal;
  const user = singleFlight((_id: number, context) => {
    signal = context.signal;
    return new Promise(() => {});
  });
  const calls = [user(7, one), user(7, other)];
  await Promise.resolve();
  one.abort(new Error('enough'));
  await expect(calls[0]).rejects.toThrow('enough');
  expect(signal.aborted).toBe(false);
  other.abort(new Error('enough'));
  await expect(calls[1]).rejects.toThrow('enough');
  expect(signal.aborted).toBe(true);
});

test('keyedMutex runs the calls for one key in sequence, even after a caller aborts', async () => {
  const mutex = keyedMutex();
  const log: string[] = [];
  const ends: (() => void)[] = [];
  const work = (name: string) => async (): Promise<void> => {
    log.push(`${name} begins`);
    await new Promise<void>((resolve) => void ends.push(resolve));
    log.push(`${name} ends`);
  };
  const gone = new AbortController();
  const first = mutex('order:7', work('first'), gone);
  const second = mutex('order:7', work('second'));
  const other = mutex('order:8', work('other'));
  gone.abort(new Error('enough'));
  await expect(first).rejects.toThrow('enough');
  expect(log).toEqual(['first begins', 'other begins']);
  expect(mutex.size).toBe(2);
  ends[0]!();
  ends[1]!();
  await other;
  ends[2]!();
  await second;
  expect(log.slice(2)).toEqual(['first ends', 'other ends', 'second begins', 'second ends']);
  expect(mutex.size).toBe(0);
  await expect(mutex('order:7', () => 1, { signal: gone.signal })).rejects.toThrow('enough');
  expect(mutex.size).toBe(0);
});

test('items that arrive while a batch is in flight form the next batch', async () => {
  const batches: number[][] = [];
  const double = batched(async (items: readonly number[]) => {
    batches.push([...items]);
    return items.map((item) => (item === 3 ? new Error('not 3') : item * 2));
  });
  const answers = await Promise.allSettled([1, 2, 3].map(double));
  expect(answers.map((one) => (one.status === 'fulfilled' ? one.value : one.reason.message))).toEqual([2, 4, 'not 3']);
  expect(batches).toEqual([[1, 2, 3]]);
  const insert = batched(async (_rows: readonly string[]) => {});
  expect(await insert('row')).toBe(undefined);
  const wrong = batched(async (_rows: readonly string[]) => [1, 2]);
  await expect(wrong('row')).rejects.toThrow('one result for each of the 1 items, in order, but returned 2');
});

test('when a batch returns one Response, each caller gets a readable body', async () => {
  const insert = batched(async (rows: string[]) => new Response(`${rows.splice(0).length} rows`));
  const answers = await Promise.all(['tea', 'milk'].map(insert));
  expect(await Promise.all(answers.map((answer) => answer.text()))).toEqual(['2 rows', '2 rows']);
});

test('an optional key can be omitted', async () => {
  const load = async (id?: string): Promise<string> => id ?? 'all';
  expect([await cached(load)(), await cached(load)('a')]).toEqual(['all', 'a']);
  expect([await singleFlight(load)(), await singleFlight(load)('a')]).toEqual(['all', 'a']);
  const user = cached(async (id: string) => id);
  // @ts-expect-error: the key is required.
  expect(await user()).toBe(undefined);
});

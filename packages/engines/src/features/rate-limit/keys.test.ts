import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { observe } from '../../runtime/tracing/observe.ts';
import { sandbox } from '../../testing/sandbox.ts';
import { storedNameOf } from './keys.ts';

const RULE = { max: 3, windowMs: 60_000 };

test('distinct keys get distinct names that every backend can store', () => {
  const keys = ['', 'a', 'a\0', '\ud800', '\ud801', 'x'.repeat(128), 'x'.repeat(129), '\x1fa'];
  const names = ['api', '€'.repeat(150), '€'.repeat(200)].flatMap((name) => keys.map((key) => storedNameOf(name, key)));
  expect(new Set(names).size).toBe(names.length);
  for (const name of names) expect(Buffer.byteLength(name)).toBeLessThanOrEqual(600);
  expect(names.join()).not.toMatch(/[\0\p{Surrogate}]/u);
});

test.each([
  [
    { max: 20, windowMs: 86_400_000 },
    { max: 10, windowMs: 60_000 },
  ],
  [
    { burst: 20, perSecond: 1e-6 },
    { burst: 10, perSecond: 1 },
  ],
])('the limit %j holds while another process uses its name with %j', async (long, short) => {
  await using box = sandbox({ ioMaxMs: 0 });
  const limits = [short, long].map((rule) => box.instance().limit('api', rule));
  const admitted = [0, 0];
  for (let minute = 0; minute < 10; minute++, await box.advance(61_000))
    for (const [index, limit] of limits.entries())
      if ((await limit.tryAcquire({ key: 'ann', amount: 5 })).taken) admitted[index]! += 5;
  expect(admitted).toEqual([50, 20]);
});

test.each([null, {}, Number.NaN, ['a']])('the key %j is rejected', (key) =>
  simulated(async (shared) => {
    const call = shared.limit('api', { ...RULE, onFailure: 'allow' }).tryAcquire({ key: key as never });
    await expect(call).rejects.toMatchObject({ code: 'invalid-argument' });
  }),
);

test('concurrent calls with one key share a request, and each gets its own remaining amount', () =>
  simulated(async (shared, _env, { meters }) => {
    const [limit, consume] = [shared.limit('api', RULE), vi.spyOn(meters, 'consumeBucketed')];
    const results = await Promise.all([7, '7', 7n].map((key) => limit.tryAcquire({ key })));
    expect(results.map(({ remaining }) => remaining)).toEqual([2, 1, 0]);
    expect(consume).toHaveBeenCalledOnce();
  }));

test('a flood on an exhausted key is denied without requests, until the key is reset', () =>
  simulated(async (shared, _env, { meters }) => {
    const [limit, consume] = [shared.limit('api', RULE), vi.spyOn(meters, 'consumeBucketed')];
    for (let i = 0; i < 100; i++) expect((await limit.tryAcquire({ key: 'ann' })).taken).toBe(i < 3);
    expect(consume).toHaveBeenCalledTimes(4);
    await limit.reset({ key: 'ann' });
    expect(await limit.tryAcquire({ key: 'ann' })).toMatchObject({ taken: true });
  }));

test('traces and metrics carry the name of the limit, and not the key', () =>
  simulated(async (shared) => {
    const calls: string[] = [];
    const observer = observe((_kind, call) => {
      calls.push(JSON.stringify(call));
      return () => {};
    });
    for (const key of ['ann', 'bob']) await shared.limit('api', RULE).tryAcquire({ key });
    observer[Symbol.dispose]();
    expect(new Set(calls).size).toBe(1);
  }));

import { CoreError } from '@quorate/cluster/core';
import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { KeyedMutex } from './keyed-mutex.ts';
import { OutageBreaker } from './outage-breaker.ts';

test.each([
  [new CoreError('timed-out', 'no answer'), 5000, 'rejected'],
  [new CoreError('unavailable', 'leader changed'), 1500, 'fulfilled'],
  [new Error('not a number'), 5000, 'fulfilled'],
])('after %s at %d ms queued commands are %s, and a later command runs', async (error, ms, status) => {
  let now = 0;
  const [mutex, breaker] = [new KeyedMutex(), new OutageBreaker({ monotonic: () => Instant.of(now) })];
  const runExclusive = (key: string, work = async () => 'done') => mutex.runExclusive([key], () => breaker.call(work));
  const first = runExclusive('k', () => {
    now += ms;
    return Promise.reject(error);
  });
  const nextOfItsClient = first.catch(() => runExclusive('other'));
  expect(await Promise.allSettled([runExclusive('k'), runExclusive('k'), nextOfItsClient])).toMatchObject(
    Array(3).fill({ status }),
  );
  now += 250;
  expect(await runExclusive('k')).toBe('done');
});

test('one timeout among successful requests does not open the breaker', async () => {
  let now = 0;
  const breaker = new OutageBreaker({ monotonic: () => Instant.of(now) });
  const lost = breaker.call(async () => {
    now += 5000;
    await breaker.call(async () => 'done');
    throw new CoreError('timed-out', 'no answer');
  });
  await expect(lost).rejects.toThrow('no answer');
  expect(await breaker.call(async () => 'done')).toBe('done');
});

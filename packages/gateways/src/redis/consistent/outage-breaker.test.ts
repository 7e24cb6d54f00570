import { CoreError } from '@quorate/cluster/core';
import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { Turns } from './keyed-mutex.ts';
import { Outage } from './outage-breaker.ts';

test.each([
  [new CoreError('timed-out', 'no answer'), 5000, 'rejected'],
  [new CoreError('unavailable', 'leader changed'), 1500, 'fulfilled'],
  [new Error('not a number'), 5000, 'fulfilled'],
])('behind %s after %d ms all who wait are %s, and who comes later has his turn', async (error, ms, status) => {
  let now = 0;
  const [turns, outage] = [new Turns(), new Outage({ monotonic: () => Instant.of(now) })];
  const take = (key: string, work = async () => 'done') => turns.take([key], () => outage.ask(work));
  const first = take('k', () => {
    now += ms;
    return Promise.reject(error);
  });
  const nextOfItsClient = first.catch(() => take('other'));
  expect(await Promise.allSettled([take('k'), take('k'), nextOfItsClient])).toMatchObject(Array(3).fill({ status }));
  now += 250;
  expect(await take('k')).toBe('done');
});

test('one lost answer among others that have come turns nobody away', async () => {
  let now = 0;
  const outage = new Outage({ monotonic: () => Instant.of(now) });
  const lost = outage.ask(async () => {
    now += 5000;
    await outage.ask(async () => 'done');
    throw new CoreError('timed-out', 'no answer');
  });
  await expect(lost).rejects.toThrow('no answer');
  expect(await outage.ask(async () => 'done')).toBe('done');
});

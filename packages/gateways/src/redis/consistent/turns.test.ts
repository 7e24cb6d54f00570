import { CoreError } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { Turns } from './turns.ts';

test.each([
  [new CoreError('timed-out', 'no answer'), 'rejected'],
  [new Error('not a number'), 'fulfilled'],
])('behind %s all who wait are %s, and who comes later has his turn', async (error, status) => {
  const turns = new Turns();
  const take = () => turns.take(['k'], async () => 'done');
  const [, ...behind] = await Promise.allSettled([turns.take(['k'], () => Promise.reject(error)), take(), take()]);
  expect(behind).toMatchObject([{ status }, { status }]);
  expect(await take()).toBe('done');
});

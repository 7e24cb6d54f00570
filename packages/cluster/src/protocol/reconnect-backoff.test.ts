import { expect, test } from 'vitest';
import { ReconnectBackoff } from './reconnect-backoff.ts';

test('delays double up to the maximum, are jittered within the upper half, and reset after success', () => {
  const drawn = [0, 0, 1, 0.5, 1, 0];
  const pauses = new ReconnectBackoff({ float: () => drawn.shift()! } as never, 20, 70);
  const five = Array.from({ length: 5 }, () => pauses.next());
  expect(five).toEqual([10, 20, 70, 52.5, 70]);
  pauses.reset();
  expect(pauses.next()).toBe(10);
});

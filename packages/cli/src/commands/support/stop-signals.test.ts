import { expect, test, vi } from 'vitest';
import { onStopSignal } from './stop-signals.ts';

test('a forwarded duplicate signal counts once, and a later signal counts again', () => {
  using on = vi.spyOn(process, 'on').mockReturnThis();
  using now = vi.spyOn(performance, 'now');
  const told: number[] = [];
  onStopSignal(['SIGTERM'], () => told.push(performance.now()));
  for (const at of [0, 5, 1000]) {
    now.mockReturnValue(at);
    on.mock.lastCall![1]();
  }
  expect(told).toEqual([0, 1000]);
});

import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { orAborted } from './or-aborted.ts';

test('aborted callers do not accumulate on a promise, and the others get its value', async () => {
  const promise = setImmediate(7);
  const then = vi.spyOn(promise, 'then');
  for (let i = 0; i < 3; i++) {
    const leaving = new AbortController();
    const waiting = orAborted(promise, leaving.signal);
    leaving.abort('gone');
    await expect(waiting).rejects.toBe('gone');
  }
  expect(then).toHaveBeenCalledOnce();
  const { signal } = new AbortController();
  expect([await orAborted(promise, signal), await orAborted(promise, signal)]).toEqual([7, 7]);
});

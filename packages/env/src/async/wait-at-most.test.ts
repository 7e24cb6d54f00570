import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { waitAtMost } from './time.ts';

test('waitAtMost leaves no timer behind, and does not wait for slow work', async () => {
  const armed = new Set<() => void>();
  const env = {
    clock: { monotonic: () => Instant.of(0), wall: () => 0 as never },
    timers: {
      at: (_when: Instant, fn: () => void) => {
        armed.add(fn);
        return { [Symbol.dispose]: () => void armed.delete(fn) };
      },
    },
  };
  await waitAtMost(env, 1000, Promise.resolve());
  expect(armed.size).toBe(0);
  await expect(waitAtMost(env, 1000, Promise.reject(new Error('broken')))).rejects.toThrow('broken');
  expect(armed.size).toBe(0);
  const waiting = waitAtMost(env, 1000, new Promise(() => {}));
  for (const fire of armed) fire();
  await waiting;
  expect(armed.size).toBe(0);
});

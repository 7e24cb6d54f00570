import { expect, test } from 'vitest';
import { requestedDelayMs } from './classify.ts';

test('the pause that a service has asked for counts also when retry() has given up on it', () => {
  expect(requestedDelayMs({ name: 'GaveUpError', cause: { retryAfterMs: 15_000 } }, 60_000)).toBe(15_000);
});

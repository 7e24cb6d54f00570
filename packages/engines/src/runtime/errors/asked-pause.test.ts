import { expect, test } from 'vitest';
import { askedPauseMs } from './asked-pause.ts';

test('the pause that a service has asked for counts also when retry() has given up on it', () => {
  expect(askedPauseMs({ name: 'GaveUpError', cause: { retryAfterMs: 15_000 } }, 60_000)).toBe(15_000);
});

import { expect, test } from 'vitest';
import { RegisterError } from './register-error.ts';

test('an error says what failed, and whether it may have happened', () => {
  expect(RegisterError.of('change', 'busy', 'not-applied').message).toMatch(
    /^change: this proposer has too many calls.*raise changesMax$/,
  );
  expect(RegisterError.of('change', 'timed-out', 'unknown').message).toMatch(
    /^change: too few.*; it may have happened$/,
  );
});

test('an error has a cause only if another failure led to it', () => {
  const reason = new Error('no space');
  expect(new RegisterError('disk-failed', 'unknown', 'not saved', reason).cause).toBe(reason);
  expect(Object.hasOwn(RegisterError.of('read', 'busy', 'not-applied'), 'cause')).toBe(false);
});

test('only closed and disk-failed are not retryable', () => {
  const codes = ['contended', 'timed-out', 'deleted', 'full', 'busy', 'disk-failed', 'closed'] as const;
  expect(codes.filter((code) => !new RegisterError(code, 'unknown', '').retryable)).toEqual(['disk-failed', 'closed']);
});

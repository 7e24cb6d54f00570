import { expect, test } from 'vitest';
import { errorText } from './messages.ts';
import { RETRY_HINTS, retryReason } from './retry-hints.ts';

test('the hints are those that released nodes send and released clients expect', () => {
  expect(RETRY_HINTS).toEqual({
    'too-few-replicas': 'processes have it',
    'outcome-unknown': 'outcome unknown',
    'temporarily-unavailable': 'try again',
    'no-leader': 'no leader',
  });
});

test.each([
  ['ERR 1 of 2 processes have it', 'too-few-replicas'],
  ['ERR outcome unknown: request timed out', 'outcome-unknown'],
  [errorText('unavailable'), 'temporarily-unavailable'],
  [errorText('no-leader'), 'no-leader'],
  ['ERR syntax error', undefined],
])('"%s" decodes as %s', (reply, reason) => {
  expect(retryReason(reply)).toBe(reason);
});

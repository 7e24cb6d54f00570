import { expect, test } from 'vitest';
import { type AttemptOutcome, type Failure, outcomeOfFailure } from './outcome.ts';

const broken = { kind: 'broken', error: { code: 'ECONNRESET' }, wasIdle: false, bodyStalledMs: 0 } as const;
const timedOut = { kind: 'timed-out', isCallersDeadline: true, waitedMs: 5000, bodyStalledMs: 0 } as const;

test.each<[string, AttemptOutcome, Failure]>([
  ['a refused connection', 'not-connected', { kind: 'not-connected', error: { code: 'ECONNREFUSED' } }],
  ['a shortage of descriptors', 'cancelled', { kind: 'not-connected', error: { code: 'EMFILE' } }],
  ['a reset', 'no-response', broken],
  ['a reset of an idle connection', 'connection-closed', { ...broken, wasIdle: true }],
  ['a failed write', 'connection-closed', { ...broken, error: { syscall: 'write' } }],
  ['a reset during a steady upload', 'no-response', { ...broken, bodyStalledMs: 20 }],
  ['a reset during a stalled upload', 'cancelled', { ...broken, bodyStalledMs: 30_000 }],
  ["headers above the caller's limit", 'cancelled', { ...broken, error: { code: 'UND_ERR_HEADERS_OVERFLOW' } }],
  ['a generous deadline', 'no-response', timedOut],
  ['a short deadline of one caller', 'cancelled', { ...timedOut, waitedMs: 50 }],
  ['a short timeout of a proxy', 'no-response', { ...timedOut, waitedMs: 50, isCallersDeadline: false }],
  ['a deadline during an upload', 'cancelled', { ...timedOut, bodyStalledMs: 1 }],
])('%s counts as %s', (_, outcome, failure) => {
  expect(outcomeOfFailure(failure)).toBe(outcome);
});

import { CoreError } from '@quorate/cluster/client';
import { describe, expect, test } from 'vitest';
import { CounterCheck } from './counter-check.ts';
import { bytes, keyValue, TestHistory } from './test-history.fixture.ts';

/** Checks a counter at `version` after two acknowledged increments and one with unknown outcome. */
function judged(version: number): string[] {
  const history = new TestHistory();
  for (let i = 0; i < 2; i++) history.operations.answered(history.begin('increment'), '');
  const unknown = new CoreError('timed-out', 'no answer', { outcome: 'unknown' });
  history.operations.failed(history.begin('increment'), unknown);
  const refused = new CoreError('no-leader', 'nobody leads', { outcome: 'not-applied' });
  history.operations.failed(history.begin('increment'), refused);
  const counter = version === 0 ? undefined : keyValue('counter', 1, 2, 2, version);
  new CounterCheck(history.operations, history.violations).checkCounter(counter);
  return history.found;
}

describe('a counter', () => {
  test.each([2, 3])('may be %s after two acknowledged increments and one with unknown outcome', (version) => {
    expect(judged(version)).toEqual([]);
  });

  test.each([0, 1])('of %s has lost an acknowledged increment', (version) => {
    expect(judged(version)).toEqual(['exactly-once']);
  });

  test('of 4 includes a duplicate or a rejected increment', () => {
    expect(judged(4)).toEqual(['exactly-once']);
  });

  test('that was never incremented is not checked', () => {
    const history = new TestHistory();
    new CounterCheck(history.operations, history.violations).checkCounter(undefined);
    expect(history.found).toEqual([]);
  });
});

/** Checks the sum `found` after 1 and 2 were acknowledged, 3 had an unknown outcome, and 4 was rejected. */
function judgedSum(found: string | undefined): string[] {
  const history = new TestHistory();
  for (const mark of [1, 2]) history.operations.answered(history.begin('add', mark), '');
  const unknown = new CoreError('timed-out', 'no answer', { outcome: 'unknown' });
  history.operations.failed(history.begin('add', 3), unknown);
  history.operations.failed(history.begin('add', 4), new CoreError('no-leader', 'nobody leads'));
  const sum = found === undefined ? undefined : { ...keyValue('sum', 0, 2), value: bytes(found) };
  new CounterCheck(history.operations, history.violations).checkSum(sum);
  return history.found;
}

describe('a sum', () => {
  test.each(['3', '6'])('may be %s after 1 and 2 were added and 3 may have been', (found) => {
    expect(judgedSum(found)).toEqual([]);
  });

  test.each([undefined, '2', '7', 'NaN'])('of %s has lost or duplicated an addition', (found) => {
    expect(judgedSum(found)).toEqual(['exactly-once']);
  });
});

import { expect, test } from 'vitest';
import { Bench, put, txn } from '../core/machine/machine.fixture.ts';
import { DRAIN_SINCE } from './drain.ts';

const claim = { kind: 'drain', request: txn([], [put('claim')]) } as const;

function benchAt(version: number, alarm: 'no-space' | 'corrupt'): Bench {
  const bench = new Bench();
  bench.do({ kind: 'common-version', version, members: [] });
  bench.do({ kind: 'alarm', action: 'activate', alarm, memberId: 1 });
  return bench;
}

test('is applied during the no-space alarm, but not during the corrupt alarm', () => {
  expect(benchAt(DRAIN_SINCE, 'no-space').do(claim)).toMatchObject({ kind: 'txn', succeeded: true });
  expect(benchAt(DRAIN_SINCE, 'corrupt').code(claim)).toBe('corrupt');
});

test('is refused as an unknown command while a member of an earlier release could skip it', () => {
  const bench = benchAt(DRAIN_SINCE - 1, 'no-space');
  expect(bench.code(claim)).toBe('invalid-request');
  expect(bench.machine.revision).toBe(1);
});

import { expect, test } from 'vitest';
import { member } from '../../../cluster/cluster.fixture.ts';
import { RequestRates } from './request-rates.ts';

const sample = (atMs: number, reads: number, writes: number, writeMs = 0) => [
  member('n1', {}, { requests: { atMs, reads, writes, writeMs } }),
];

test('rates and mean latency come from the difference between samples', () => {
  const rates = new RequestRates();
  expect(rates.update(sample(1000, 500, 100, 900)).size).toBe(0);
  const expected = { readsPerSecond: 20, writesPerSecond: 5, writeLatencyMs: 3 };
  expect(rates.update(sample(3000, 540, 110, 930)).get(1)).toEqual(expected);
  // A cached status repeats the sample.
  expect(rates.update(sample(3000, 540, 110, 930)).get(1)).toEqual(expected);
});

test('old samples leave the window, and an idle member has no latency', () => {
  const rates = new RequestRates();
  rates.update(sample(0, 0, 0));
  rates.update(sample(1000, 90, 90, 90));
  const idle = { readsPerSecond: 0, writesPerSecond: 0, writeLatencyMs: undefined };
  expect(rates.update(sample(16_000, 90, 90, 90)).get(1)).toEqual(idle);
});

test.each([
  ['its clock was reset', sample(10, 90, 90)],
  ['its counters were reset', sample(2000, 1, 1)],
  ['it is unreachable', sample(2000, 90, 90).map((each) => ({ ...each, problem: 'timeout' }))],
  ['it reports no counters', [member('n1')]],
])('a member has no rate if %s', (_, members) => {
  const rates = new RequestRates();
  rates.update(sample(0, 0, 0));
  rates.update(sample(1000, 50, 50));
  expect(rates.update(members).size).toBe(0);
});

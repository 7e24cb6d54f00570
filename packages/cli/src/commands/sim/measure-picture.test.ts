import { parseQuorumSetting, predictStaleness } from '@quorate/scenarios/store';
import { expect, test } from 'vitest';
import type { MeasuredSetting } from './measure-cells.ts';
import { drawMeasured } from './measure-picture.ts';

const calls = { count: 100, availability: 0.75, latencies: { p50: 2, p99: 100 } };
const measured = { reads: calls, writes: calls, staleness: [{ afterMs: 0, reads: 100, stale: 40 }], convergedMs: 5 };
const options = { seed: '1', nodes: 5, seconds: 1, delay: { minMs: 1, meanMs: 1 } };

test('draws a row of bars per setting, with a marker where there is a prediction', () => {
  const setting = parseQuorumSetting('3/1/1');
  const rows: MeasuredSetting[] = [
    { setting, fault: 'none', measured, predicted: predictStaleness({ ...options, ...setting, fault: 'none' }) },
    { setting, fault: 'partition', measured, predicted: undefined },
  ];
  const picture = drawMeasured(rows, 5, 'five');
  expect(picture.match(/>3\/1\/1</g)).toHaveLength(2);
  expect(picture.match(/>2\.0 \/ 100 ms</g)).toHaveLength(4);
  expect(picture.match(/>25\.0 %</g)).toHaveLength(4);
  expect(picture.match(/>40\.0 %</g)).toHaveLength(2);
  expect(picture.match(/width="2" height="16"/g)).toHaveLength(1);
});

test('draws a label instead of a bar when no request succeeded', () => {
  const none = { count: 9, availability: 0, latencies: undefined };
  const nothing = {
    reads: none,
    writes: none,
    staleness: [{ afterMs: 0, reads: 0, stale: 0 }],
    convergedMs: undefined,
  };
  const row = {
    setting: parseQuorumSetting('5/5/5'),
    fault: 'partition',
    measured: nothing,
    predicted: undefined,
  } as const;
  const picture = drawMeasured([row], 5, 'five');
  expect(picture.match(/none succeeded/g)).toHaveLength(3);
  expect(picture).not.toContain('NaN');
});

import { parseQuorumSetting } from '@quorate/scenarios/store';
import { expect, test } from 'vitest';
import { percent } from './measure-cells.ts';
import { type MeasureAsked, measureStore } from './measure-store.ts';

const ASKED: MeasureAsked = {
  settings: ['3/1/1', '3/2/2'].map(parseQuorumSetting),
  faults: ['none'],
  seed: '1',
  nodes: 3,
  seconds: 1,
  latencyMs: 1,
  json: false,
};

async function output(asked: MeasureAsked, stopAfter = Number.POSITIVE_INFINITY): Promise<[number, string]> {
  const controller = new AbortController();
  const lines: string[] = [];
  let shown = 0;
  const progress = (): void => {
    if (++shown >= stopAfter) controller.abort();
  };
  const status = await measureStore(asked, { out: (line) => void lines.push(line), progress }, controller.signal);
  return [status, lines.join('\n')];
}

test('prints one row per setting, with measured and predicted values', async () => {
  const [status, text] = await output(ASKED);
  expect(status).toBe(0);
  expect(text).toMatch(/^3\/1\/1 .* 100 % +100 % +\d+\.\d % +\d+\.\d % /m);
  expect(text).toMatch(/^3\/2\/2 .* 100 % +100 % +0 % +0 % /m);
});

test('prints one JSON line per setting with --json', async () => {
  const [, text] = await output({ ...ASKED, settings: [parseQuorumSetting('3/2/2')], json: true });
  const line = JSON.parse(text);
  expect(line).toMatchObject({ replicas: 3, answers: 2, copies: 2, fault: 'none', writes: { count: 50 } });
  expect(line.staleness[0]).toMatchObject({ afterMs: 0, reads: 10, stale: 0, predicted: 0 });
});

test('prints the completed rows after an interrupt', async () => {
  // The first row takes one simulated second, so the interrupt arrives during the second row.
  const [status, text] = await output(ASKED, 2);
  expect(status).toBe(130);
  expect(text).toContain('3/1/1 ');
  expect(text).not.toContain('3/2/2 ');
  expect(text).toContain('stopped after 1 of 2 lines');
});

test('reports an unwritable --svg file before measuring', async () => {
  await expect(output({ ...ASKED, svg: '/no/such/folder/a.svg' })).rejects.toThrow(/--svg: .* could not be written/);
});

test('shows 0 % and 100 % only for exactly 0 and 1', () => {
  expect([0, 0.0001, 0.5, 0.9999, 1].map(percent)).toEqual(['0 %', '0.1 %', '50.0 %', '99.9 %', '100 %']);
});

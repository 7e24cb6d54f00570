import { expect, test } from 'vitest';
import { type Measured, MeasureRun } from './measure-run.ts';
import { predictStaleness } from './prediction.ts';
import { type MeasuredFault, type MeasureOptions, parseQuorumSetting } from './setting.ts';

const optionsOf = (setting: string, fault: MeasuredFault, seconds: number): MeasureOptions => ({
  ...parseQuorumSetting(setting),
  fault,
  seconds,
  seed: '1',
  nodes: 5,
  delay: { minMs: 0.5, meanMs: 0.5 },
});

const measured = async (options: MeasureOptions): Promise<Measured> => (await new MeasureRun(options).run())!;

const staleOf = ({ staleness }: Measured): number => staleness.reduce((sum, { stale }) => sum + stale, 0);

test('the fraction of stale reads matches the prediction within sampling error', async () => {
  const options = optionsOf('3/1/1', 'slow', 30);
  const { staleness } = await measured(options);
  const { routed, published } = predictStaleness(options)!;
  for (const { afterMs, reads, stale } of staleness) {
    const expected = 1 - routed.freshAfter(afterMs);
    // Three standard deviations plus one read.
    const error = 3 * Math.sqrt(reads * expected * (1 - expected)) + 1;
    expect(reads).toBe(300);
    expect(Math.abs(stale - reads * expected), `${afterMs} ms after the write`).toBeLessThan(error);
  }
  expect(staleness[0]!.stale).toBeGreaterThan(90);
  // Callers that are replicas read their own, possibly stale, copy. The published model has no such callers.
  expect(routed.freshAfter(0)).toBeLessThan(published.freshAfter(0));
});

test('during a partition, overlapping quorums fail calls but are never stale, and sloppy quorums do the reverse', async () => {
  const strict = await measured(optionsOf('3/2/2', 'partition', 10));
  const sloppy = await measured(optionsOf('3/2/2/sloppy', 'partition', 10));
  expect(strict.reads.count).toBeGreaterThan(100);
  expect(staleOf(strict)).toBe(0);
  expect(staleOf(sloppy)).toBeGreaterThan(50);
  expect(strict.writes.availability).toBeLessThan(0.7);
  expect(sloppy.writes.availability).toBeGreaterThan(0.9);
  for (const { convergedMs } of [strict, sloppy]) expect(convergedMs).toBeGreaterThan(0);
});

test('a seed gives the same figures every time, even with killed processes', async () => {
  const options = optionsOf('3/1/3', 'kill', 2);
  const once = await measured(options);
  expect(once.writes.availability).toBeLessThan(1);
  expect(await measured(options)).toEqual(once);
});

test('a run stops at the next simulated second when goOn returns false', async () => {
  const asked: number[] = [];
  const run = new MeasureRun(optionsOf('2/1/1', 'none', 60));
  expect(await run.run((second) => asked.push(second) < 2)).toBeUndefined();
  expect(asked).toEqual([0, 1]);
});

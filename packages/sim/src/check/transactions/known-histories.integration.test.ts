import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sharedData } from '@quorate-private/tools/shared-data';
import { describe, expect, test } from 'vitest';
import { readBankHistory, readListAppendHistory } from '../formats/transaction-histories.ts';
import { checkBank } from './bank.ts';
import { checkListAppend } from './list-append.ts';

/** Histories from Elle and elle-cli. Their licence keeps them outside the repository. */
const { path, isPresent } = sharedData('transactions');
const read = (name: string): string => readFileSync(join(path, name), 'utf8');

interface Expected {
  readonly file: string;
  readonly workload: 'list-append' | 'bank';
  readonly valid: boolean;
  readonly observed: { anomaly: string; cycle: string[]; wrongTotals: number; readsWithNegativeBalance: number };
}

describe.skipIf(!isPresent)('the histories with known verdicts', () => {
  const verdicts = (workload: Expected['workload']): Expected[] =>
    (JSON.parse(read('verdicts.json')) as Expected[]).filter((each) => each.workload === workload);

  test('of the list-append workload show the expected cycles', () => {
    expect.hasAssertions();
    for (const { file, valid, observed } of verdicts('list-append')) {
      const result = checkListAppend(readListAppendHistory(read(file)));
      expect(result.valid, file).toBe(valid);
      const cycles = result.anomalies.map(({ kind, cycle }) => [kind, cycle?.map((edge) => edge.kind).sort()]);
      expect(cycles, file).toEqual([[observed.anomaly, observed.cycle.sort()]]);
    }
  });

  test('of the bank workload show the expected number of bad reads', () => {
    expect.hasAssertions();
    for (const { file, valid, observed } of verdicts('bank')) {
      const result = checkBank(readBankHistory(read(file)));
      expect([result.valid, result.counts['wrong-total'] ?? 0, result.counts['negative-balance'] ?? 0], file).toEqual([
        valid,
        observed.wrongTotals,
        observed.readsWithNegativeBalance,
      ]);
    }
  });
});

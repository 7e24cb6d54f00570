import { AnomalyLog, type TransactionCheckResult } from './anomalies.ts';
import type { BankTransaction } from './history.ts';

/** Options of {@link checkBank}. */
export interface BankCheckOptions {
  /** The sum of all balances. Default: the sum in the first committed read. */
  readonly total?: number | undefined;
  /** Whether accounts may be overdrawn. Default: false. */
  readonly allowNegative?: boolean | undefined;
}

/**
 * Checks that every read of a bank history shows the same total and no negative balance. A stale but consistent
 * snapshot passes; `checkListAppend` finds those.
 */
export function checkBank(history: readonly BankTransaction[], options: BankCheckOptions = {}): TransactionCheckResult {
  const log = new AnomalyLog();
  let expected = options.total;
  for (const [index, read] of history.entries()) {
    if (read.kind !== 'read' || read.outcome !== 'committed' || read.balances === undefined) continue;
    const balances = Object.entries(read.balances);
    const missing = balances.find(([, balance]) => balance === null);
    if (missing !== undefined) {
      log.add('missing-balance', [index], () => `T${index} found no balance for account ${missing[0]}.`);
      continue;
    }
    const total = balances.reduce((sum, [, balance]) => sum + balance!, 0);
    expected ??= total;
    if (total !== expected)
      log.add('wrong-total', [index], () => `T${index} read a total of ${total}, not ${expected}.`);
    const negative = options.allowNegative ? undefined : balances.find(([, balance]) => balance! < 0);
    if (negative !== undefined)
      log.add(
        'negative-balance',
        [index],
        () => `T${index} read a balance of ${negative[1]} in account ${negative[0]}.`,
      );
  }
  return log.result();
}

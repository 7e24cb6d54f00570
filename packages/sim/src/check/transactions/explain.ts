import { describeList, type TransactionCheckResult } from './anomalies.ts';
import type { BankTransaction, ListAppendTransaction } from './history.ts';

type Transaction = ListAppendTransaction | BankTransaction;

/**
 * Formats the anomalies of a result for a reader: the transactions involved in each, and why they contradict each
 * other. Returns the empty string for a valid history.
 */
export function explainAnomalies(
  history: readonly Transaction[],
  result: TransactionCheckResult,
  describeTime: (time: number) => string = String,
): string {
  const introduce = (index: number): string => {
    const transaction = history[index]!;
    const { client, outcome, call } = transaction;
    const end = outcome === 'unknown' ? '' : ` to ${describeTime(transaction.return)}`;
    return `T${index} (client ${client}, ${outcome}, ${describeTime(call)}${end}): ${describe(transaction)}`;
  };
  return result.anomalies
    .map(({ kind, transactions, explanation }) =>
      [`${kind}:`, ...transactions.map(introduce), ...explanation.split('\n')].join('\n  '),
    )
    .join('\n');
}

function describe(transaction: Transaction): string {
  if ('operations' in transaction) {
    return transaction.operations
      .map((step) =>
        step.kind === 'append'
          ? `append(${step.key}, ${step.element})`
          : `read(${step.key})${step.list === undefined ? '' : ` = ${describeList(step.list)}`}`,
      )
      .join(', ');
  }
  if (transaction.kind === 'transfer')
    return `transfer ${transaction.amount} from ${transaction.from} to ${transaction.to}`;
  return `read ${describeList(Object.entries(transaction.balances ?? {}).map(([name, balance]) => `${name}=${balance}`))}`;
}

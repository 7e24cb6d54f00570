/** `quorate check` for the transactional models. */
import {
  type BankTransaction,
  checkBank,
  checkListAppend,
  explainAnomalies,
  HistoryFormatError,
  type ListAppendCheckOptions,
  type ListAppendTransaction,
  readBankHistory,
  readListAppendHistory,
  type TransactionCheckResult,
} from '@quorate/sim/check';

export interface TransactionReport {
  readonly valid: boolean;
  /** The verdict, followed by an explanation of the anomalies. */
  readonly lines: readonly string[];
}

/** Throws `HistoryFormatError`. */
export function reportListAppend(file: string, text: string, options: ListAppendCheckOptions): TransactionReport {
  const history = readListAppendHistory(text);
  if (!history.some(({ outcome }) => outcome === 'committed'))
    throw new HistoryFormatError(0, 'there is nothing to check: no transaction committed');
  const property = options.consistency === 'serializable' ? 'serializable' : 'strictly serializable';
  return report(file, property, history, checkListAppend(history, options));
}

/** Throws `HistoryFormatError`. */
export function reportBank(file: string, text: string): TransactionReport {
  const history = readBankHistory(text);
  if (!history.some(({ kind, outcome }) => kind === 'read' && outcome === 'committed'))
    throw new HistoryFormatError(0, 'there is nothing to check: no read succeeded');
  return report(file, 'consistent', history, checkBank(history));
}

function report(
  file: string,
  property: string,
  history: readonly (ListAppendTransaction | BankTransaction)[],
  result: TransactionCheckResult,
): TransactionReport {
  const size = `${history.length} transactions`;
  if (result.valid) return { valid: true, lines: [`${file}: ${property}, ${size}`] };
  const counts = Object.entries(result.counts).map(([kind, count]) => `${kind} (${count})`);
  const explanation = explainAnomalies(history, result, (line) => `line ${Math.floor(line)}`);
  return {
    valid: false,
    lines: [`${file}: not ${property}, ${size}; found ${counts.join(', ')}`, ...explanation.split('\n')],
  };
}

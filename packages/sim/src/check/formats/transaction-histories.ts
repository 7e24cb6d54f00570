/** Parses Jepsen's list-append and bank histories. */
import type { Operation } from '../operation.ts';
import type {
  BankTransaction,
  ListAppendTransaction,
  ListOperation,
  RecordedTransaction,
} from '../transactions/history.ts';
import { type Edn, isMap, isVector, Keyword } from './edn.ts';
import { HistoryFormatError } from './history-format-error.ts';
import type { HistoryLine } from './history-lines.ts';
import { readHistory, type Vocabulary } from './read-history.ts';

/** Keeps the raw entries. Failed operations stay in the history, because reading their writes is an anomaly. */
const entries: Vocabulary<HistoryLine, HistoryLine> = {
  defaultFunction: 'txn',
  input: (invocation) => invocation,
  ending: (_, completion) =>
    completion.type === 'info' ? { kind: 'unknown' } : { kind: 'answered', output: completion },
};

/** Parses a list-append history in EDN or JSON. Times are line numbers. Throws `HistoryFormatError`. */
export function readListAppendHistory(text: string): ListAppendTransaction[] {
  return readHistory(text, entries).operations.map((operation) => {
    const { line, value, type } = operation.output?.type === 'ok' ? operation.output : operation.input;
    if (!isVector(value))
      throw new HistoryFormatError(line, 'expected a transaction such as [[:append 1 2] [:r 1 nil]]');
    return { ...recorded(operation), operations: value.map((step) => listOperation(step, type === 'ok', line)) };
  });
}

/** Parses a bank history in EDN or JSON. Times are line numbers. Throws `HistoryFormatError`. */
export function readBankHistory(text: string): BankTransaction[] {
  return readHistory(text, entries).operations.map((operation) => {
    const { input, output } = operation;
    if (input.f === 'read')
      return { ...recorded(operation), kind: 'read', balances: output?.type === 'ok' ? balances(output) : undefined };
    if (input.f !== 'transfer')
      throw new HistoryFormatError(input.line, `expected :read or :transfer, got :${input.f}`);
    const [from, to, amount] = ['from', 'to', 'amount'].map((name) =>
      isMap(input.value) ? input.value.get(name) : null,
    );
    if (typeof amount !== 'number')
      throw new HistoryFormatError(input.line, 'expected a transfer such as {:from 0, :to 1, :amount 5}');
    return {
      ...recorded(operation),
      kind: 'transfer',
      from: scalar(from, input.line),
      to: scalar(to, input.line),
      amount,
    };
  });
}

function recorded({ client, call, return: end, output }: Operation<HistoryLine, HistoryLine>): RecordedTransaction {
  const outcome = output === undefined ? 'unknown' : output.type === 'ok' ? 'committed' : 'aborted';
  return { client, outcome, call, return: end };
}

function listOperation(step: Edn, isComplete: boolean, line: number): ListOperation {
  const [name, key, value] = isVector(step) && step.length === 3 ? step : [];
  const kind = name instanceof Keyword ? name.name : name;
  if (kind === 'append') return { kind, key: scalar(key, line), element: scalar(value, line) };
  if (kind !== 'r' || !(value === null || isVector(value)))
    throw new HistoryFormatError(line, 'expected [:append key element] or [:r key list]');
  const list = isComplete ? (value ?? []).map((element) => scalar(element, line)) : undefined;
  return { kind: 'read', key: scalar(key, line), list };
}

function balances({ value, line }: HistoryLine): Record<string, number | null> {
  if (!isMap(value) || ![...value.values()].every((balance) => balance === null || typeof balance === 'number'))
    throw new HistoryFormatError(line, 'expected a map from accounts to balances');
  return Object.fromEntries(value) as Record<string, number | null>;
}

function scalar(value: Edn | undefined, line: number): number | string {
  if (value instanceof Keyword) return value.name;
  if (typeof value === 'number' || typeof value === 'string') return value;
  throw new HistoryFormatError(line, 'expected a number, a string or a keyword');
}

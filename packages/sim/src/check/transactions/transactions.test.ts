import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { readBankHistory, readListAppendHistory } from '../formats/transaction-histories.ts';
import { checkBank } from './bank.ts';
import { explainAnomalies } from './explain.ts';
import type { ListAppendTransaction, ListOperation } from './history.ts';
import { checkListAppend } from './list-append.ts';

/** `x+1` appends, and `x=12` reads [1, 2]. Transactions are concurrent and committed unless `more` says otherwise. */
function transaction(steps: string, more: Partial<ListAppendTransaction> = {}): ListAppendTransaction {
  const operations = steps.split(' ').map((step): ListOperation => {
    const [key, elements] = [step[0]!, [...step.slice(2)].map(Number)];
    return step[1] === '+' ? { kind: 'append', key, element: elements[0]! } : { kind: 'read', key, list: elements };
  });
  return { client: 0, outcome: 'committed', call: 0, return: 100, operations, ...more };
}
const [early, late] = [{ return: 1 }, { call: 2 }];
const t = transaction;

describe('the list-append checker', () => {
  test.each([
    ['G0', [t('x+1 y+1'), t('x+2 y+2'), t('x=12 y=21')]],
    ['G1a', [t('x+1', { outcome: 'aborted' }), t('x=1')]],
    ['G1b', [t('x+1 x+2'), t('x=1')]],
    ['G1c', [t('x+1 y=1'), t('y+1 x=1')]],
    ['G-single', [t('x+1 y+1'), t('x=1 y=')]],
    ['G-single', [t('x+1 y+1', { outcome: 'unknown' }), t('x=1 y=')]],
    ['G2-item', [t('x= y+1'), t('y= x+1')]],
    ['G0-realtime', [t('x+1', early), t('x+2', late), t('x=21')]],
    ['G1c-realtime', [t('x=1', early), t('x+1', late)]],
    ['G-single-realtime', [t('x+1', early), t('x=', late)]],
    ['G2-item-realtime', [t('x+1', early), t('y=', late), t('x= y+1')]],
    ['lost-update', [t('x= x+1'), t('x= x+2')]],
    ['internal', [t('x+1 x=')]],
    ['internal', [t('x=1 x+1')]],
    ['internal', [t('x+1'), t('x= x=1')]],
    ['internal', [t('x+1 x+2'), t('x=2')]],
    ['incompatible-order', [t('x+1'), t('x+2'), t('x=1'), t('x=2')]],
    ['duplicate-element', [t('x+1'), t('x=11')]],
    ['unwritten-element', [t('x=1')]],
  ])('finds %s (case %#)', (kind, history) => {
    const result = checkListAppend(history);
    expect(result.valid).toBe(false);
    expect(result.anomalies[0]!.kind).toBe(kind);
    expect(checkListAppend(history, { consistency: 'serializable' }).valid).toBe(kind.endsWith('-realtime'));
  });

  test.each([
    [
      'an unknown outcome that takes effect late',
      [t('x+1', { ...early, outcome: 'unknown' }), t('x=', late), t('x=1', late)],
    ],
    ['an aborted append that nobody reads', [t('x+1', { ...early, outcome: 'aborted' }), t('x=', late)]],
    ['a call that ties with a return', [t('x+1', { return: 2 }), t('x=', late)]],
    ['a read followed by an append that nobody reads', [t('x= x+1'), t('x+2'), t('x=')]],
  ])('accepts %s', (_, history) => {
    expect(checkListAppend(history)).toEqual({ valid: true, anomalies: [], counts: {} });
  });

  test('explains each edge of a cycle', () => {
    const history = [t('x+1', early), t('x=', late)];
    expect(explainAnomalies(history, checkListAppend(history)).split('\n')).toEqual([
      'G-single-realtime:',
      '  T1 (client 0, committed, 2 to 100): read(x) = []',
      '  T0 (client 0, committed, 0 to 1): append(x, 1)',
      "  T1 precedes T0 (rw): T1 read key x without T0's append of [1].",
      '  T0 precedes T1 (realtime): T0 committed before T1 began.',
      '  No serial order satisfies all of these.',
    ]);
  });

  test('refuses a history whose elements are not unique', () => {
    expect(() => checkListAppend([t('x+1'), t('x+1')])).toThrow(RangeError);
  });

  test('finds one stale read at the end of a long chain', () => {
    const history = Array.from({ length: 12_000 }, (_, key): ListAppendTransaction => {
      const operations: ListOperation[] = [{ kind: 'append', key, element: 1 }];
      if (key > 0) operations.push({ kind: 'read', key: key - 1, list: [1] });
      if (key === 11_999) operations.push({ kind: 'read', key: 0, list: [] });
      return { client: 0, outcome: 'committed', call: 2 * key, return: 2 * key + 1, operations };
    });
    expect(checkListAppend(history).counts).toEqual({ 'G-single': 1 });
  });

  test('agrees with a search through all serial orders', async () => {
    const step = fc.record({
      key: fc.constantFrom('x', 'y'),
      isRead: fc.boolean(),
      lag: fc.constantFrom(0, 0, 0, 1, 2),
    });
    const plan = fc.record({
      steps: fc.array(step, { minLength: 1, maxLength: 3 }),
      call: fc.nat(4),
      length: fc.nat(6),
    });
    const property = fc.property(fc.array(plan, { maxLength: 4 }), (plans) => {
      const lists: Record<string, number[]> = { x: [], y: [] };
      const history = plans.map(({ steps, call, length }) => {
        const operations = steps.map(({ key, isRead, lag }): ListOperation => {
          const list = lists[key]!;
          if (isRead) return { kind: 'read', key, list: list.slice(0, Math.max(0, list.length - lag)) };
          return { kind: 'append', key, element: list.push(list.length + 1) };
        });
        return t('x=', { operations, call, return: call + length });
      });
      expect(checkListAppend(history).valid).toBe(hasSerialOrder(history, {}));
    });
    await fc.assert(property, { numRuns: 600 });
  });
});

function hasSerialOrder(rest: readonly ListAppendTransaction[], before: Record<string, string>): boolean {
  if (rest.length === 0) return true;
  return rest.some((next) => {
    if (rest.some((other) => other.return < next.call)) return false;
    const state = { ...before };
    for (const step of next.operations) {
      if (step.kind === 'append') state[step.key] = `${state[step.key] ?? ''}${step.element},`;
      else if (step.list!.map((element) => `${element},`).join('') !== (state[step.key] ?? '')) return false;
    }
    return hasSerialOrder(
      rest.filter((other) => other !== next),
      state,
    );
  });
}

describe('history files', () => {
  const reads = (...values: string[]): string =>
    values
      .map((value) => `{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value ${value}}`)
      .join('\n');

  test('a bank history must keep its total and have no negative or missing balance', () => {
    const history = readBankHistory(reads('{0 5, 1 5}', '{0 4, 1 5}', '{0 11, 1 -1}', '{0 nil, 1 10}', '{0 0, 1 10}'));
    expect(checkBank(history).counts).toEqual({ 'wrong-total': 1, 'negative-balance': 1, 'missing-balance': 1 });
    expect(checkBank(history, { total: 9, allowNegative: true }).counts).toEqual({
      'wrong-total': 3,
      'missing-balance': 1,
    });
  });

  test('a list-append history keeps failed and pending transactions', () => {
    const line = (process: number, type: string, step: unknown): string =>
      JSON.stringify({ process, type, value: [step] });
    const text = [
      line(0, 'invoke', ['append', 'x', 1]),
      line(0, 'fail', ['append', 'x', 1]),
      line(1, 'invoke', ['r', 'x', null]),
      line(1, 'ok', ['r', 'x', null]),
      line(2, 'invoke', ['r', 'x', null]),
    ].join('\n');
    expect(readListAppendHistory(text)).toMatchObject([
      { outcome: 'aborted' },
      { outcome: 'committed', operations: [{ list: [] }] },
      { outcome: 'unknown', operations: [{ list: undefined }] },
    ]);
  });

  test('a history of another workload is refused with its line', () => {
    expect(() => readListAppendHistory(reads('3'))).toThrow(expect.objectContaining({ line: 2 }));
    expect(() => readBankHistory(reads('3'))).toThrow(expect.objectContaining({ line: 2 }));
  });
});

/**
 * Behaviour that etcd clients rely on and that is easy to get wrong. Each case was also checked against etcd 3.4.23.
 */
import { describe, expect, test } from 'vitest';
import type { RangeResponse, TxnOperation } from '../../protocol/requests.ts';
import { Bench, del, get, put, shown, txn, when, whenValue } from './machine.fixture.ts';

describe('transactions', () => {
  test('rejects more than 128 operations or comparisons per list, and nested lists get the remainder', () => {
    const bench = new Bench();
    const puts = (n: number, prefix = 'k'): TxnOperation[] => Array.from({ length: n }, (_, i) => put(`${prefix}${i}`));
    expect(bench.code(txn([], puts(128)))).toBe('ok');
    expect(bench.code(txn([], puts(129)))).toBe('too-many-operations');
    expect(bench.code(txn([], [], puts(129)))).toBe('too-many-operations');
    const compares = Array.from({ length: 129 }, () => when('a', 'version', 'equal', 0));
    expect(bench.code(txn(compares, []))).toBe('too-many-operations');
    expect(bench.code(txn([], [txn([], puts(127))]))).toBe('ok');
    expect(bench.code(txn([], [txn([], puts(128))]))).toBe('too-many-operations');
    expect(bench.code(txn([], [txn([], puts(100)), txn([], puts(100, 'l'))]))).toBe('ok');
  });

  test('rejects putting a key twice, or putting and deleting it, anywhere in a branch', () => {
    const bench = new Bench();
    expect(bench.code(txn([], [put('a'), put('a')]))).toBe('duplicate-key');
    expect(bench.code(txn([], [], [put('a'), put('a')]))).toBe('duplicate-key');
    expect(bench.code(txn([], [put('b'), del('a', 'c')]))).toBe('duplicate-key');
    expect(bench.code(txn([], [del('a', 'c'), put('b')]))).toBe('duplicate-key');
    expect(bench.code(txn([], [put('a'), txn([], [put('a')])]))).toBe('duplicate-key');
    expect(bench.code(txn([], [del('a'), txn([], [], [put('a')])]))).toBe('duplicate-key');
    expect(bench.code(txn([], [put('a'), txn([], [], [del('a')])]))).toBe('duplicate-key');
    expect(bench.code(txn([], [txn([], [put('a')]), txn([], [put('a')])]))).toBe('duplicate-key');
  });

  test('the two branches may modify the same keys, also in a nested transaction', () => {
    const bench = new Bench();
    expect(bench.code(txn([], [put('a')], [put('a')]))).toBe('ok');
    expect(bench.code(txn([], [txn([], [put('a')], [put('a'), del('b')])]))).toBe('ok');
    expect(bench.code(txn([], [del('a'), del('a', 'c')]))).toBe('ok');
    expect(bench.code(txn([], [del('a', 'c'), put('c')]))).toBe('ok');
  });

  test('rejects an empty key in a comparison or operation at any depth', () => {
    const bench = new Bench();
    expect(bench.code(txn([when('', 'mod', 'equal', 0)], []))).toBe('key-empty');
    expect(bench.code(txn([], [], [txn([], [get('')])]))).toBe('key-empty');
  });

  test('a range comparison must hold for every key in the range', () => {
    const bench = new Bench();
    bench.put('a', 'x');
    bench.put('b', 'x');
    bench.put('c', 'y');
    const succeeded = (compare: Parameters<typeof txn>[0]): boolean => bench.txn(txn(compare, [])).succeeded;
    expect(succeeded([whenValue('a', 'equal', 'x', 'c')])).toBe(true);
    expect(succeeded([whenValue('a', 'equal', 'x', 'd')])).toBe(false);
    expect(succeeded([when('a', 'version', 'equal', 1, '\u0000')])).toBe(true);
    expect(succeeded([when('a', 'create', 'less', 4, '\u0000')])).toBe(false);
  });

  test('a missing key compares as zero in numeric fields and fails every value comparison', () => {
    const bench = new Bench();
    const succeeded = (compare: Parameters<typeof txn>[0]): boolean => bench.txn(txn(compare, [])).succeeded;
    for (const target of ['version', 'create', 'mod', 'lease'] as const) {
      expect(succeeded([when('a', target, 'equal', 0)])).toBe(true);
      expect(succeeded([when('a', target, 'greater', 0)])).toBe(false);
      expect(succeeded([when('a', target, 'less', 1)])).toBe(true);
    }
    expect(succeeded([whenValue('a', 'equal', '')])).toBe(false);
    expect(succeeded([whenValue('a', 'not-equal', 'x')])).toBe(false);
  });

  test('a lease can be compared', () => {
    const bench = new Bench();
    bench.do({ kind: 'lease-grant', id: 9, ttlSeconds: 60 });
    bench.put('a', '1', { lease: 9 });
    expect(bench.txn(txn([when('a', 'lease', 'equal', 9)], [])).succeeded).toBe(true);
    expect(bench.txn(txn([when('a', 'lease', 'equal', 8)], [])).succeeded).toBe(false);
  });

  test('values compare as bytes', () => {
    const bench = new Bench();
    bench.put('a', 'b');
    const succeeded = (result: 'less' | 'greater' | 'equal', operand: string): boolean =>
      bench.txn(txn([whenValue('a', result, operand)], [])).succeeded;
    expect([succeeded('less', 'ba'), succeeded('greater', 'azz'), succeeded('equal', 'b')]).toEqual([true, true, true]);
  });

  test('evaluates all comparisons, including nested ones, on the state before the transaction', () => {
    const bench = new Bench();
    const answer = bench.txn(
      txn([], [put('a'), txn([when('a', 'version', 'equal', 0)], [put('then')], [put('else')])]),
    );
    expect((answer.responses[1] as { succeeded: boolean }).succeeded).toBe(true);
    expect(bench.content()).toEqual(['a=@2', 'then=@2']);
  });

  test('reads see earlier writes of the transaction', () => {
    const bench = new Bench();
    bench.put('b', 'old');
    const answer = bench.txn(txn([], [get('a', 'z'), put('a', 'new'), get('a', 'z'), del('b'), get('a', 'z')]));
    const reads = answer.responses.filter((r) => r.kind === 'range').map((r) => shown(r.kvs).join(' '));
    expect(reads).toEqual(['b=old@2', 'a=new@3 b=old@2', 'a=new@3']);
  });

  test('a historical read does not see the transaction’s writes', () => {
    const bench = new Bench();
    bench.put('a', 'old');
    const answer = bench.txn(txn([], [put('a', 'new'), get('a', undefined, { revision: 2 })]));
    expect(shown((answer.responses[1] as RangeResponse).kvs)).toEqual(['a=old@2']);
  });

  test('fails without effect on an invalid revision, a missing key for ignoreValue or a missing lease', () => {
    const bench = new Bench();
    bench.put('k');
    bench.do({ kind: 'compact', revision: 2 });
    const attempts: [TxnOperation, string][] = [
      [get('x', undefined, { revision: 1 }), 'compacted'],
      [get('x', undefined, { revision: 3 }), 'future-revision'],
      [put('x', '', { ignoreValue: true }), 'key-not-found'],
      [put('x', '', { lease: 77 }), 'lease-not-found'],
    ];
    for (const [operation, code] of attempts) {
      expect(bench.code(txn([], [put('a'), operation]))).toBe(code);
      expect(bench.code(txn([], [put('a'), txn([], [operation])]))).toBe(code);
    }
    expect(bench.content()).toEqual(['k=@2']);
    expect(bench.code(txn([], [put('a')], [attempts[0]![0]]))).toBe('ok');
  });

  test('one nested transaction can put a key and the next delete it, in one revision', () => {
    const bench = new Bench();
    const watcher = bench.watch('k', undefined, { prevKv: true });
    bench.txn(txn([], [txn([], [put('k', 'v')]), txn([], [del('k')])]));
    bench.flush();
    expect(bench.content()).toEqual([]);
    expect(watcher.events).toEqual(['put k=v@2', 'delete k@2']);
  });
});

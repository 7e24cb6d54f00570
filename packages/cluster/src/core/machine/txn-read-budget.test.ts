import { expect, test } from 'vitest';
import type { RangeRequest, TxnOperation } from '../../protocol/requests.ts';
import { Bench, get, put, txn } from './machine.fixture.ts';
import { TXN_EXTRA_KEYS_MAX, TXN_READ_BYTES_MAX } from './txn-read-budget.ts';

function withKeys(count: number): Bench {
  const bench = new Bench();
  for (let i = 0; i < count; i++) bench.put(`k${i}`, 'v');
  return bench;
}

const times = (count: number, operation: TxnOperation): TxnOperation[] => Array(count).fill(operation);
/** The same range 3,969 times, which nesting allows. */
const manyRanges = (more?: Partial<RangeRequest>): TxnOperation[] => times(63, txn([], times(63, get('k', 'l', more))));

test('a transaction that returns too many keys gets an error, and all its writes are applied', () => {
  const bench = withKeys(1000);
  expect(bench.try(txn([], [put('before', '1'), ...manyRanges(), put('then', '2')]))).toMatchObject({
    code: 'request-too-large',
    outcome: 'applied',
    retryable: false,
    message: expect.stringContaining('return more than 101001 keys'),
  });
  const reference = withKeys(1000);
  reference.txn(txn([], [put('before', '1'), put('then', '2')]));
  expect(bench.hash()).toBe(reference.hash());
});

test('the outcome is not-applied if the transaction changed nothing', () => {
  expect(withKeys(1000).try(txn([], manyRanges()))).toMatchObject({
    code: 'request-too-large',
    outcome: 'not-applied',
  });
});

test('the key limit is the number of stored keys plus a fixed allowance', () => {
  const bench = withKeys(1000);
  const ranges = times(TXN_EXTRA_KEYS_MAX / 1000 + 1, get('k', 'l'));
  expect(bench.code(txn([], ranges))).toBe('ok');
  expect(bench.code(txn([], [...ranges, get('k1')]))).toBe('request-too-large');
});

test('repeated reads of one large value count against the byte limit', () => {
  const bench = new Bench();
  bench.put('k', 'v'.repeat(TXN_READ_BYTES_MAX / 15));
  expect(bench.code(txn([], [get('k')]))).toBe('ok');
  expect(bench.code(txn([], times(15, get('k'))))).toBe('request-too-large');
  expect(bench.code(txn([], manyRanges({ keysOnly: true })))).toBe('ok');
});

test('keys that are examined only to be sorted or filtered are limited too', () => {
  const bench = withKeys(1000);
  expect(bench.code(txn([], manyRanges({ limit: 1, sortOrder: 'descend' })))).toBe('request-too-large');
  expect(bench.code(txn([], manyRanges({ limit: 1 })))).toBe('ok');
  expect(bench.code(txn([], manyRanges({ countOnly: true })))).toBe('ok');
});

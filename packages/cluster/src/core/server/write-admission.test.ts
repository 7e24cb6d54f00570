import { expect, test } from 'vitest';
import { encodeCommand } from '../../commands/encoding.ts';
import { get, txn } from '../machine/machine.fixture.ts';
import { expectFewOperations } from './write-admission.ts';

test('stops decoding a transaction as soon as it has too many operations', () => {
  const inner = txn([], Array(32).fill(txn([], Array(31).fill(get('k')))));
  const encoded = (count: number): Uint8Array => encodeCommand(txn([], Array(count).fill(inner)));
  expectFewOperations(encoded(15));
  // The truncated end is never reached.
  expect(() => expectFewOperations(encoded(20).subarray(0, -10))).toThrow('too many operations');
});

import { expect, test } from 'vitest';
import { encodeCommand } from '../../../commands/encoding.ts';
import { leaseIdOf } from '../../../protocol/lease-id.ts';
import { Bench, put, txn, when } from '../machine.fixture.ts';

const ID = leaseIdOf(7_587_862_094_211_289_348n);

/** A machine whose members all support long lease ids. */
function bench(): Bench {
  const bench = new Bench();
  bench.do({ kind: 'common-version', version: 5, members: [] });
  return bench;
}

test('rejects a long lease id with the error of older releases until all members support it', () => {
  const bench = new Bench();
  const refused = (command: Parameters<typeof encodeCommand>[0]) => {
    const [reply] = bench.applyEncoded(encodeCommand(command));
    return String((reply!.value as Error).message);
  };
  expect(refused({ kind: 'lease-grant', id: ID, ttlSeconds: 60 })).toContain('an integer exceeds 2^53 − 1');
  expect(refused(put('a', '1', { lease: ID }))).toContain('an integer exceeds 2^53 − 1');
  expect(refused(txn([], [put('a')], [put('b', '', { lease: ID })]))).toContain('an integer exceeds 2^53 − 1');
  expect(refused(txn([when('a', 'lease', 'equal', ID)], [put('a')]))).toContain('15 is not');
  expect(bench.content()).toEqual([]);
});

test('keys can be attached to, listed by and deleted with a lease that has a long id', async () => {
  const original = bench();
  original.do({ kind: 'lease-grant', id: ID, ttlSeconds: 60 });
  original.put('a', '1', { lease: ID });
  const restored = new Bench();
  await restored.restore(await original.snapshot());
  for (const each of [original, restored]) {
    expect(each.kv('a')).toMatchObject({ lease: ID });
    const holds = (result: 'equal' | 'greater' | 'less', operand: number, key = 'a') =>
      (each.do(txn([when(key, 'lease', result, operand)], [])) as { succeeded: boolean }).succeeded;
    expect([holds('equal', ID), holds('greater', 5), holds('less', 2 ** 52), holds('less', ID + 1)]).toEqual([
      true,
      true,
      false,
      false,
    ]);
    expect(holds('less', ID, 'nothing')).toBe(true);
    each.do({ kind: 'lease-revoke', id: ID });
    expect(each.content()).toEqual([]);
  }
});

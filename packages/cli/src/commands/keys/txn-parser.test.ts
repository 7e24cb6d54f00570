import { absent, createRevision, get, modRevision, put, remove, value, version } from '@quorate/cluster/client';
import { expect, test } from 'vitest';
import { parseComparison, parseOperation, parseTransaction } from './txn-parser.ts';

test.each([
  ['value("a") = "b c"', value('a', '=', 'b c')],
  ["val('a\"') != b", value('a"', '!=', 'b')],
  ['version(a) > 0', version('a', '>', 0)],
  ['ver("a")<"3"', version('a', '<', 3)],
  ['create("a") = 0', absent('a')],
  ['c("a") = 7', createRevision('a', '=', 7)],
  ['mod( "a(1)" ) = "7"', modRevision('a(1)', '=', 7)],
  ['lease("a") = 9', { key: Buffer.from('a'), target: 'lease', result: 'equal', operand: 9 }],
])('parses the comparison %s', (line, expected) => {
  const compared = parseComparison(line);
  expect({ ...compared, key: Buffer.from(compared.key) }).toEqual({ ...expected, key: Buffer.from(expected.key) });
});
test.each([
  ['put a 1', put('a', '1')],
  ['put "a b" "x\\n\\"y\\"" --lease 7', put('a b', 'x\n"y"', { lease: 7 })],
  ['put --lease=7 a "--lease"', put('a', '--lease', { lease: 7 })],
  ["put a ''", put('a', '')],
  ['  get a --prefix  ', get({ prefix: 'a' })],
  ['get a --to c', get({ from: 'a', to: 'c' })],
  ['del a', remove('a')],
])('parses the operation %s', (line, expected) => {
  expect(parseOperation(line)).toEqual(expected);
});
test.each([
  ['value("a")', 'expected a comparison'],
  ['value("a) = 1', 'expected a comparison'],
  ['size("a") = 1', 'expected value, version, create, mod or lease, not size'],
  ['toString("a") = 1', 'not toString'],
  ['version("a") = x', 'expected a non-negative integer, not x'],
  ['value("a") = "\\q"', 'after a backslash'],
])('rejects the comparison %s with a reason', (line, why) => {
  expect(() => parseComparison(line)).toThrow(why);
});
test.each([
  ['move a b', 'expected put KEY VALUE, get KEY or del KEY'],
  ['put a', 'expected a key and a value'],
  ['put a b c', 'quote text that contains spaces'],
  ['get', 'expected one key'],
  ['put a "b', 'misplaced quotes'],
  ['put a "b"c', 'misplaced quotes'],
  ['put a --x', 'unknown option --x'],
  ['put a b --lease', '--lease needs a value'],
  ['get a --prefix=1', '--prefix takes no value'],
  ['get a --prefix --to b', 'cannot be used together'],
])('rejects the operation %s with a reason', (line, why) => {
  expect(() => parseOperation(line)).toThrow(why);
});
test('empty lines separate the parts of a transaction, and a part may be empty', () => {
  expect(parseTransaction('version(a) = 0\n\nput a 1\nput b 1\n\nget a\n')).toEqual({
    if: [version('a', '=', 0)],
    then: [put('a', '1'), put('b', '1')],
    else: [get('a')],
  });
  expect(parseTransaction('\r\nput a 1')).toMatchObject({ if: [], else: [] });
  expect(parseTransaction('\n\nget a\n\n\n\n')).toMatchObject({ if: [], else: [get('a')] });
  expect(() => parseTransaction('\n\n\nget a')).toThrow('get a: expected nothing after the third part');
});

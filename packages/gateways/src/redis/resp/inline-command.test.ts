import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { splitInlineCommand } from './inline-command.ts';

const read = (line: string): string[] | undefined =>
  splitInlineCommand(bytesFromBinary(line))?.map((word) => binaryFromBytes(word));

test('spaces separate words, except inside quotes', () => {
  expect(read('  SET  a "x y"\t\'it\\\'s\' ""')).toEqual(['SET', 'a', 'x y', "it's", '']);
  expect(read('ECHO "\\x41\\n\\"" ("x y"')).toEqual(['ECHO', 'A\n"', '(x y']);
  expect(read('')).toEqual([]);
});

test('an unclosed quote, or text directly after a closing quote, is invalid', () => {
  expect(read('ECHO "a')).toBeUndefined();
  expect(read('ECHO "a"b')).toBeUndefined();
  expect(read('ECHO \'a\'"b"')).toBeUndefined();
});

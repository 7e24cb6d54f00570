import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { RequestReader } from './request-reader.ts';

const request = (words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

function read(reader: RequestReader, text: string): string[][] {
  return reader.push(bytesFromBinary(text)).map((command) => command.map((word) => binaryFromBytes(word)));
}

test('commands are parsed however the input is split', () => {
  const commands = [['SET', 'a', 'x\r\ny'], ['PING'], ['GET', '']];
  const text = commands.map((command) => request(command)).join('PING\r\n\r\n');
  for (let size = 1; size < 12; size++) {
    const reader = new RequestReader(() => 1000);
    const found: string[][] = [];
    for (let at = 0; at < text.length; at += size) found.push(...read(reader, text.slice(at, at + size)));
    expect(found).toEqual([commands[0], ['PING'], commands[1], ['PING'], commands[2]]);
    expect(reader.inputBytes).toBe(0);
  }
});

test('an oversized command is rejected at its header', () => {
  const reader = new RequestReader(() => 1000);
  expect(() => read(reader, '*3\r\n$3\r\nSET\r\n$1\r\na\r\n$997\r\n')).toThrow('the command exceeds 1000 bytes');
  expect(() => read(new RequestReader(() => 1000), '*1048577\r\n')).toThrow('invalid multibulk length');
  expect(() => read(new RequestReader(() => 640), '*11\r\n')).toThrow('the command exceeds 10 arguments');
  expect(() => read(new RequestReader(() => 1000), '*1\r\n*1\r\n')).toThrow("expected '$', got '*'");
});

test('a command with many arguments is parsed once although it arrives in chunks', () => {
  const reader = new RequestReader(() => 1e9);
  const text = request(new Array<string>(200_000).fill('x'));
  let found = 0;
  for (let at = 0; at < text.length; at += 1000) found += read(reader, text.slice(at, at + 1000)).length;
  expect(found).toBe(1);
});

import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { CATALOGUE } from '../messages/catalogue.fixture.ts';
import { PutRequest, RequestOp, TxnRequest } from '../messages/kv.ts';
import { WatchCreateRequest } from '../messages/watch.ts';
import { encode } from './message.ts';
import { ProtobufError, Reader } from './reader.ts';
import { writeNumber, written } from './writer.ts';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
const readerOf = (text: string): Reader => new Reader(hex(text), 0);

describe('integers', () => {
  const cases: [number, string][] = [
    [0, '00'],
    [1, '01'],
    [127, '7f'],
    [128, '8001'],
    [300, 'ac02'],
    [2 ** 28 - 1, 'ffffff7f'],
    [2 ** 28, '8080808001'],
    [2 ** 32 - 1, 'ffffffff0f'],
    [2 ** 32, '8080808010'],
    [2 ** 35, '808080808001'],
    [Number.MAX_SAFE_INTEGER, 'ffffffffffffff0f'],
    [-1, 'ffffffffffffffffff01'],
    [-(2 ** 31), '80808080f8ffffffff01'],
    [Number.MIN_SAFE_INTEGER, '81808080808080f0ff01'],
  ];
  for (const [value, bytes] of cases) {
    test(`${value} is ${bytes}`, () => {
      expect(written((writer) => writeNumber(writer, value)).toString('hex')).toBe(bytes);
      expect(readerOf(bytes).number('int64')).toBe(value);
    });
  }

  test('values beyond 2^53 are rounded, but never to a safe integer', () => {
    for (const bytes of ['8080808080808010', '8180808080808010', 'ffffffffffffffff7f', '80808080808080808001']) {
      expect(Number.isSafeInteger(readerOf(bytes).number('int64'))).toBe(false);
    }
    expect(readerOf('ffffffffffffffffff01').number('uint64')).toBe(2 ** 64);
  });
});

describe('a message', () => {
  test('keeps the last value of a field that occurs twice, and skips unknown fields', () => {
    const bytes = hex('0a0161 0a0162 9a0603787878 a00605 a1060000000000000000 a50600000000');
    expect(Buffer.from(PutRequest.decode(bytes).key).toString()).toBe('b');
  });

  test('keeps only the last alternative of a oneof', () => {
    const op = RequestOp.decode(hex('0a00 1200'));
    expect(op.requestRange).toBeUndefined();
    expect(op.requestPut).toEqual(PutRequest.create());
  });

  test('skips a group with all its content', () => {
    const { key, value } = PutRequest.decode(hex('0a0161 ab06 0801 b306 120162 b406 ac06 120163'));
    expect([Buffer.from(key).toString(), Buffer.from(value).toString()]).toEqual(['a', 'c']);
  });

  test('accepts repeated enums packed or unpacked', () => {
    expect(WatchCreateRequest.decode(hex('2a020001')).filters).toEqual([0, 1]);
    expect(WatchCreateRequest.decode(hex('2800 2801')).filters).toEqual([0, 1]);
  });

  test('does not share arrays with another decoded message', () => {
    const one = TxnRequest.decode(hex('0a00 0a00'));
    const two = TxnRequest.decode(hex('0a00'));
    expect([one.compare.length, two.compare.length, TxnRequest.create().compare.length]).toEqual([2, 1, 0]);
  });

  test('grows the buffer if it is large, and is not overwritten by the next message', () => {
    const filled = (fill: number): Buffer =>
      encode(PutRequest, { ...PutRequest.create(), key: Buffer.from('k'), value: Buffer.alloc(200_000, fill) });
    const [first, second] = [filled(1), filled(2)];
    const valueOf = (bytes: Buffer): string => Buffer.from(PutRequest.decode(bytes).value).toString('latin1');
    expect([valueOf(first) === '\x01'.repeat(200_000), valueOf(second) === '\x02'.repeat(200_000)]).toEqual([
      true,
      true,
    ]);
  });
});

describe('rejects a malformed message with a reason', () => {
  const cases: [string, string, RegExp][] = [
    ['a length of more than 32 bits', '0a8080808010', /claims 4294967296 bytes, 0 are left/],
    ['truncated inside a field', '0a05 6162', /claims 5 bytes, 2 are left/],
    ['truncated inside a varint', '1880', /premature EOF/],
    ['a varint of more than ten bytes', '18ffffffffffffffffffff01', /invalid varint/],
    ['another wire type', '0801', /field key \(1\) has wire type 0, expected 2/],
    ['an unterminated group', 'ab06 0801', /premature EOF/],
    ['a group end without a start', 'ac06', /wire type 4/],
    ['a mismatched group end', 'ab06 b406', /invalid end group tag/],
    ['deeply nested groups', 'ab06'.repeat(200), /maximum recursion depth/],
    ['field number 0', '0001', /field no 0/],
    ['a field number that overflows 32 bits', '8a80808010 0161', /overflows uint32/],
  ];
  for (const [name, bytes, reason] of cases) {
    test(name, () => {
      expect(() => PutRequest.decode(hex(bytes))).toThrow(ProtobufError);
      expect(() => PutRequest.decode(hex(bytes))).toThrow(reason);
    });
  }

  test('a field that reaches beyond its embedded message', () => {
    expect(() => RequestOp.decode(hex('1202 0a02 1200'))).toThrow('claims 2 bytes, 0 are left');
    expect(() => RequestOp.decode(hex('1202 1880 1200'))).toThrow('PutRequest ends inside a field');
    expect(() => WatchCreateRequest.decode(hex('2a0180 2800'))).toThrow('ends inside a value');
  });

  test('deeply nested messages', () => {
    let bytes: Buffer = Buffer.alloc(0);
    const wrap = (inner: Buffer, tag: number): Buffer => written((writer) => writer.uint32(tag).bytes(inner));
    for (let i = 0; i < 100; i++) bytes = wrap(wrap(bytes, 0x22), 0x12);
    expect(() => TxnRequest.decode(bytes)).toThrow(/more than 100 deep/);
  });
});

test('decoding arbitrary bytes returns a message or throws ProtobufError', async () => {
  const types = [...CATALOGUE.values()];
  const piece = fc.oneof(
    fc.uint8Array({ maxLength: 12 }),
    fc.constantFrom(hex('0a020a00'), hex('12ffffffff0f'), hex('1a80')),
  );
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 6 }), fc.nat(types.length - 1), (pieces, which) => {
      try {
        types[which]!.decode(Buffer.concat(pieces));
      } catch (error) {
        expect(error).toBeInstanceOf(ProtobufError);
      }
    }),
    { numRuns: 3000, seed: 7 },
  );
});

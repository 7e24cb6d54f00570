import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { readRange, writeRange } from '../protocol/codec/key-requests.ts';
import { readLeaseStatus, readMemberStatus, writeLeaseStatus, writeMemberStatus } from '../protocol/codec/statuses.ts';
import {
  decodeWatchMessage,
  encodeWatchMessage,
  readWatchRequest,
  writeWatchRequest,
} from '../protocol/codec/watches.ts';
import { CoreError } from '../protocol/errors.ts';
import * as any from './arbitraries.fixture.ts';
import { decodeCommand, encodeBatch, encodeCommand } from './encoding.ts';
import { decodeResponse, encodeResponse } from './responses.ts';

/** Normalises a value for comparison: false flags, empty optional fields and absent fields are equivalent. */
function plain(value: unknown): unknown {
  return JSON.parse(
    JSON.stringify(value, (_key, v) => {
      if (v instanceof Uint8Array) return [...v].join(',');
      if (v instanceof Error) return { ...v, message: v.message };
      return v;
    }),
  );
}

function throughWriter<T>(write: (w: ByteWriter, v: T) => void, read: (r: ByteReader) => T, value: T): T {
  const writer = new ByteWriter();
  write(writer, value);
  const reader = new ByteReader(writer.take());
  const result = read(reader);
  reader.expectEnd();
  return result;
}

describe('round trips', () => {
  test('commands with and without a session', async () => {
    await fc.assert(
      fc.property(any.command, any.header, (command, header) => {
        expect(plain(decodeCommand(encodeCommand(command, header)))).toEqual(plain({ header, command }));
      }),
      { numRuns: 1000 },
    );
  });
  test('responses and errors', async () => {
    await fc.assert(
      fc.property(any.response, (response) => {
        const read = decodeResponse(encodeResponse(response));
        expect(plain(read)).toEqual(plain(response));
        expect(read instanceof CoreError).toBe(response instanceof CoreError);
      }),
      { numRuns: 1000 },
    );
  });
  test('ranges, watches and statuses', async () => {
    await fc.assert(
      fc.property(
        any.range,
        any.watchRequest,
        any.watchMessage,
        any.leaseStatus,
        any.memberStatus,
        (range, watch, message, lease, member) => {
          expect(plain(throughWriter(writeRange, readRange, range))).toEqual(plain(range));
          expect(plain(throughWriter(writeWatchRequest, readWatchRequest, watch))).toEqual(plain(watch));
          expect(plain(decodeWatchMessage(encodeWatchMessage(message)))).toEqual(plain(message));
          expect(plain(throughWriter(writeLeaseStatus, readLeaseStatus, lease))).toEqual(plain(lease));
          expect(plain(throughWriter(writeMemberStatus, readMemberStatus, member))).toEqual(plain(member));
        },
      ),
    );
  });
  test('a batch is a sequence of length-prefixed commands', async () => {
    await fc.assert(
      fc.property(fc.array(any.bytes, { maxLength: 5 }), (commands) => {
        const reader = new ByteReader(encodeBatch(commands));
        for (const command of commands) expect([...reader.bytes()]).toEqual([...command]);
        reader.expectEnd();
      }),
    );
  });
});

describe('decoding any bytes returns a value or an invalid-request error', () => {
  const mutations = fc.array(fc.record({ at: fc.nat(10_000), byte: fc.nat(255) }), { minLength: 0, maxLength: 4 });
  const mutate = (bytes: Uint8Array, changes: { at: number; byte: number }[], cut: number): Uint8Array => {
    const copy = bytes.slice(0, Math.max(0, bytes.length - cut));
    for (const { at, byte } of changes) if (copy.length > 0) copy[at % copy.length] = byte;
    return copy;
  };
  const total = (decode: (bytes: Uint8Array) => unknown, bytes: Uint8Array): void => {
    try {
      decode(bytes);
    } catch (error) {
      expect(error).toBeInstanceOf(CoreError);
      expect((error as CoreError).code).toBe('invalid-request');
    }
  };
  test('commands', async () => {
    await fc.assert(
      fc.property(any.command, any.header, mutations, fc.nat(3), (command, header, changes, cut) =>
        total(decodeCommand, mutate(encodeCommand(command, header), changes, cut)),
      ),
      { numRuns: 3000 },
    );
  });
  test('responses', async () => {
    await fc.assert(
      fc.property(any.response, mutations, fc.nat(3), (response, changes, cut) =>
        total(decodeResponse, mutate(encodeResponse(response), changes, cut)),
      ),
      { numRuns: 3000 },
    );
  });
  test('watch messages', async () => {
    await fc.assert(
      fc.property(any.watchMessage, mutations, fc.nat(3), (message, changes, cut) =>
        total(decodeWatchMessage, mutate(encodeWatchMessage(message), changes, cut)),
      ),
      { numRuns: 2000 },
    );
  });
  test('arbitrary bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        for (const decode of [decodeCommand, decodeResponse, decodeWatchMessage]) total(decode, bytes);
        for (const read of [readRange, readWatchRequest, readLeaseStatus, readMemberStatus]) {
          try {
            read(new ByteReader(bytes));
          } catch (error) {
            expect(error).toBeInstanceOf(BytesError);
          }
        }
      }),
      { numRuns: 3000 },
    );
  });
});

test('rejects a transaction that is nested too deeply, without overflowing the stack', () => {
  const levels = 200_000;
  const bytes = new Uint8Array(1 + levels * 3);
  for (let i = 0; i < levels; i++) bytes.set([3, 0, 1], i * 3);
  expect(() => decodeCommand(bytes)).toThrow(/nested too deeply/);
});

test('rejects a flag from a newer release', () => {
  const put = encodeCommand({ kind: 'put', key: new Uint8Array([97]), value: new Uint8Array([98]) });
  put[1] = 0x40;
  expect(() => decodeCommand(put)).toThrow(/flags 64 are not all known/);
});

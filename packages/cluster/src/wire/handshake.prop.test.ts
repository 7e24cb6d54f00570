import { NodeId } from '@quorate/patterns/consensus/raft';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  decodeHello,
  decodeRefusal,
  decodeWelcome,
  encodeHello,
  encodeRefusal,
  encodeWelcome,
  HANDSHAKE_BYTES_MAX,
  type Hello,
  PROTOCOL_VERSION,
  WireError,
} from './index.ts';

const number = fc.oneof(fc.nat(3), fc.maxSafeNat());
const versions = {
  versionMin: fc.constant(PROTOCOL_VERSION),
  versionMax: fc.integer({ min: PROTOCOL_VERSION, max: PROTOCOL_VERSION + 1 }),
};
const node = fc.nat().map(NodeId.of);
const hello: fc.Arbitrary<Hello> = fc.oneof(
  fc.record({
    ...versions,
    clusterId: number,
    role: fc.constant('peer' as const),
    from: node,
    to: node,
    incarnation: number,
    history: fc.maxSafeNat().filter((id) => id > 0),
  }),
  fc.record({
    ...versions,
    clusterId: number,
    role: fc.constant('client' as const),
    clientId: fc.string({ maxLength: 40 }),
  }),
);
const welcome = fc.record({
  version: fc.constant(PROTOCOL_VERSION),
  clusterId: number,
  nodeId: node,
  incarnation: number,
  frameBytesMax: number,
});

test('hello, welcome and refusal messages round-trip', async () => {
  await fc.assert(
    fc.property(hello, (value) => {
      expect(decodeHello(encodeHello(value))).toEqual(value);
    }),
  );
  await fc.assert(
    fc.property(welcome, (value) => {
      expect(decodeWelcome(encodeWelcome(value))).toEqual(value);
    }),
  );
  const refusal = { code: 'wrong-cluster' as const, message: 'cluster 1 expected, cluster 2 given' };
  expect(decodeRefusal(encodeRefusal(refusal))).toEqual(refusal);
});

test('skips trailing fields that a later version adds', async () => {
  await fc.assert(
    fc.property(hello, (value) => {
      const bytes = encodeHello(value);
      expect(decodeHello(new Uint8Array([...bytes, 1, 2, 3]))).toEqual(value);
    }),
  );
});

test('reports the supported versions to a caller that offers only later ones', () => {
  expect(decodeHello(new Uint8Array([90, 91, 255, 255]))).toEqual({
    code: 'wrong-version',
    message: `the caller supports protocol versions 90 to 91, but the node supports 7 to ${PROTOCOL_VERSION}: upgrade one release at a time`,
  });
});

test('keeps the message of a refusal from a later version', () => {
  const bytes = encodeRefusal({ code: 'stopping', message: 'x' });
  bytes[0] = 99;
  expect(decodeRefusal(bytes)).toEqual({ code: 'other', message: 'x' });
});

test('even the longest hello and refusal fit into a handshake frame', () => {
  const clientId = '\u20ac'.repeat(5000);
  const longest: Hello = { versionMin: 1, versionMax: 1, clusterId: 2 ** 53 - 1, role: 'client', clientId };
  expect(encodeHello(longest).length).toBeLessThan(HANDSHAKE_BYTES_MAX);
  expect(encodeRefusal({ code: 'other', message: clientId }).length).toBeLessThan(HANDSHAKE_BYTES_MAX);
});

test('arbitrary bytes decode to a value or throw a WireError', async () => {
  await fc.assert(
    fc.property(
      fc.uint8Array({ maxLength: 30 }),
      fc.constantFrom(decodeHello, decodeWelcome, decodeRefusal),
      (bytes, decode) => {
        try {
          decode(bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(WireError);
        }
      },
    ),
    { numRuns: 3000 },
  );
});

/** Fuzz targets for the membership and store protocols, and for the Redis gateway. */

import { broadcastMessageIn, encodeParts } from '../../../packages/cluster/src/leaderless/broadcast/messages.ts';
import { readTarget, writeTarget } from '../../../packages/cluster/src/leaderless/partitions/replicas/holdings.ts';
import { decodeRefusal, PROCESS_PAUSED } from '../../../packages/cluster/src/leaderless/partitions/rpc/refusals.ts';
import { readBlock, writeBlock } from '../../../packages/cluster/src/leaderless/records/packed-block.ts';
import { encodeRecord } from '../../../packages/cluster/src/leaderless/records/packed-hash-map.ts';
import * as bulk from '../../../packages/cluster/src/leaderless/replication/bulk-copy.ts';
import * as codec from '../../../packages/cluster/src/leaderless/replication/codec.ts';
import { packetsOf, readPacket } from '../../../packages/cluster/src/membership/packets.ts';
import * as epochs from '../../../packages/cluster/src/protocol/epoch-records.ts';
import { parseScript } from '../../../packages/gateways/src/redis/lua/parser.ts';
import { RequestReader } from '../../../packages/gateways/src/redis/resp/request-reader.ts';
import { ByteReader, ByteWriter } from '../../../packages/patterns/src/base/index.ts';
import { text } from './inputs.js';

/** @import { Decoder } from './decoders.js' */

const context = { clusterId: 7, overheadBytes: 0 };
const [one, other] = ['10.0.0.2:7600', '[::1]:7601'];
const update = /** @type {const} */ ({
  member: one,
  state: { epoch: 1, sequence: 300, rank: 'suspect' },
  accuser: other,
  goneMs: 5,
});
const message = /** @type {const} */ ({ kind: 'ping-req', seq: 5, target: one, updates: [update] });
const changes = /** @type {const} */ ([{ namespace: 'n', kind: 'register', key: 'k', state: text('state') }]);
const block = /** @type {const} */ ({
  namespace: 'n',
  kind: 'set',
  count: 1,
  records: encodeRecord('k', new Uint8Array(24)).slice(),
});
const updates = [...changes, block];
const target = /** @type {const} */ ({ place: { replicas: 3, partition: 1 }, namespace: 'n', kind: 'set', key: 'k' });
const listed = [{ namespace: 'n', key: 'k', fingerprint: new Uint8Array(64) }];

/** @param {(writer: any) => void} write */
function encoded(write) {
  const writer = new ByteWriter(64);
  write(writer);
  return writer.take();
}

/** @param {Buffer} input */
function commands(input) {
  const reader = new RequestReader(() => 1 << 20);
  const middle = input.length >> 1;
  return [...reader.push(input.subarray(0, middle)), ...reader.push(input.subarray(middle))];
}

/** @type {Readonly<Record<string, Decoder>>} */
export const DATA = {
  'membership datagrams': {
    errors: ['BytesError'],
    samples: packetsOf(other, message, context),
    decode: (input) => readPacket(input, context),
  },
  'store changes': {
    errors: ['BytesError'],
    samples: [encoded((writer) => codec.writeChanges(changes, writer))],
    decode: (input) => codec.readChanges(new ByteReader(input)),
    encode: (value) => encoded((writer) => codec.writeChanges(value, writer)),
  },
  'packed blocks': {
    errors: ['BytesError'],
    samples: [encoded((writer) => writeBlock(block, writer))],
    decode: (input) => readBlock(new ByteReader(input)),
    encode: (value) => encoded((writer) => writeBlock(value, writer)),
  },
  'store updates': {
    errors: ['BytesError'],
    samples: [encoded((writer) => codec.writeUpdates(updates, writer))],
    decode: (input) => codec.readUpdates(new ByteReader(input)),
    encode: (value) => encoded((writer) => codec.writeUpdates(value, writer)),
  },
  'bulk copy requests': {
    errors: ['BytesError'],
    samples: [bulk.bulkRequest({ sizes: [{ bucket: 7, keys: 300 }], updates }).subarray(2)],
    decode: (input) => bulk.readBulkRequest(new ByteReader(input), 4096),
  },
  'bulk copy responses': {
    errors: ['BytesError'],
    samples: [bulk.bulkResponse({ result: 1, counts: [300, 0], covered: 2, updates })],
    decode: bulk.readBulkResponse,
  },
  'epoch records': {
    errors: ['BytesError'],
    samples: [
      encoded((writer) => epochs.writeEpochRecords(writer, [{ name: '3/7', epoch: 2, value: text('owners') }])),
    ],
    decode: (input) => epochs.readEpochRecords(new ByteReader(input)),
    encode: (value) => encoded((writer) => epochs.writeEpochRecords(writer, value)),
  },
  'broadcast messages': {
    errors: [],
    samples: /** @type {const} */ ([
      { kind: 'hello', run: 300, number: 2 },
      { kind: 'tree', run: 300, message: { kind: 'gossip', id: '7', round: 1, body: text('news') } },
    ]).map((said) => Buffer.concat(encodeParts(said))),
    decode: broadcastMessageIn,
  },
  'partition keys': {
    errors: ['BytesError'],
    samples: [encoded((writer) => writeTarget(target, writer))],
    decode: (input) => readTarget(target.place, new ByteReader(input)),
    encode: (value) => encoded((writer) => writeTarget(value, writer)),
  },
  'anti-entropy buckets': {
    errors: ['BytesError'],
    samples: [encoded((writer) => codec.writeBuckets([1, 2], listed, writer))],
    decode: (input) => codec.readBuckets(new ByteReader(input)),
  },
  'anti-entropy differences': {
    errors: ['BytesError'],
    samples: [codec.difference({ changes, wanted: [{ namespace: 'n', key: 'k' }], answered: 2 })],
    decode: codec.readDifference,
    encode: codec.difference,
  },
  'store sizes': {
    errors: ['BytesError'],
    samples: [codec.sizeResponse({ keys: 300, bytes: 70_000, isWhole: true })],
    decode: codec.readDataSize,
  },
  'store refusals': {
    errors: [],
    samples: [PROCESS_PAUSED],
    decode: (input) => decodeRefusal(input.toString()),
  },
  'Redis commands': {
    errors: ['ProtocolError'],
    samples: ['*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2\r\n\r\n\r\n', 'GET "a b"\r\n*1\r\n$4\r\nPING\r\n'],
    decode: commands,
  },
  'Redis scripts': {
    errors: ['ErrorReply'],
    samples: ["local n = redis.call('get', KEYS[1]) or 0\nif n + 1 > 2 then return {1, 'a'} end -- end\nreturn #ARGV"],
    decode: (input) => parseScript(input.toString()),
  },
};

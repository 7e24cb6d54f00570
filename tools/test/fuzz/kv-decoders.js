/** Fuzz targets for the transactional key-value store. */
import { decodeKey, decodeValue, encodeKey, encodeValue } from '../../../packages/cluster/src/kv/index.ts';
import { objectionToRequest } from '../../../packages/cluster/src/ranges/coordinator/admission.ts';
import { decode, encode } from '../../../packages/cluster/src/ranges/protocol/codec.ts';
import {
  clientRequestCodec,
  peerRequestCodec,
  replyCodec,
} from '../../../packages/cluster/src/ranges/protocol/messages.ts';
import { encode as encoded } from '../../../packages/gateways/src/etcd/protobuf/message.ts';
import { AtomicWrite, SnapshotRead, Watch } from '../../../packages/gateways/src/kv-connect/messages.ts';
import * as requests from '../../../packages/gateways/src/kv-connect/requests.ts';

/** @import { Decoder } from './decoders.js' */

const key = encodeKey(['a', 1]);
const none = new Uint8Array(0);
const mutations = [1, 2, 3, 9].map((mutationType) => ({
  ...{ key, mutationType, value: { encoding: 2, data: new Uint8Array(8) }, expireAtMs: 1e12 },
  ...{ sumMin: none, sumMax: none, sumClamp: false },
}));

const id = { client: 'client', sequence: 3, birth: 2 ** 50 };
const data = new Uint8Array(8);
const checks = [{ index: 0, key: 'k', timestamp: 5, position: 1 }];
const sums = /** @type {const} */ ([{ kind: 'sum', start: 'k', end: '', encoding: 0, data, expireAtMs: 0 }]);
const transaction = { readAt: 7, reads: [{ start: 'a', end: 'b' }], checks, mutations: sums };
const read = /** @type {const} */ ({
  kind: 'read',
  at: 7,
  scans: [{ start: 'a', end: 'b', limit: 3, reverse: true, returns: 'keys' }],
});
const entries = /** @type {const} */ ([{ key: 'k', timestamp: 5, position: 1, encoding: 2, data, expireAtMs: 9 }]);

const shared = { text: 'é☃', pattern: /a/g };
const values = [
  [1, 1.5, -5n, null, undefined, true, shared, shared],
  new Map([[new Date(0), new Set([new Uint16Array(2)])]]),
  Object.assign(new Array(9), { 3: Object('boxed') }),
];

/** @type {Readonly<Record<string, Decoder>>} */
export const KV = {
  'tuple keys': {
    errors: ['KvError'],
    samples: [encodeKey(['a\0é', new Uint8Array([0, 1]), -1.5, 2n ** 70n, -3n, true])],
    decode: (input) => decodeKey(input),
  },
  'KV Connect metadata requests': {
    errors: ['KvError'],
    samples: ['{"supportedVersions":[1,2,3]}'],
    decode: requests.decodeMetadataRequest,
  },
  'KV Connect reads': {
    errors: ['KvError'],
    samples: [encoded(SnapshotRead, { ranges: [{ start: key, end: encodeKey(['b']), limit: 10, reverse: true }] })],
    decode: requests.decodeSnapshotRead,
  },
  'KV Connect writes': {
    errors: ['KvError'],
    samples: [encoded(AtomicWrite, { checks: [{ key, versionstamp: new Uint8Array(10) }], mutations, enqueues: [] })],
    decode: requests.decodeAtomicWrite,
  },
  'KV Connect watches': {
    errors: ['KvError'],
    samples: [encoded(Watch, { keys: [{ key }] })],
    decode: requests.decodeWatch,
  },
  'requests to the ranges': {
    errors: ['BytesError'],
    samples: /** @type {const} */ ([
      read,
      { kind: 'commit', id, settledBelow: 1, transaction },
      { kind: 'wait', checks },
    ]).map((request) => encode(clientRequestCodec, request)),
    decode: (input) => objectionToRequest(decode(clientRequestCodec, input)),
  },
  'requests between ranges': {
    errors: ['BytesError'],
    samples: /** @type {const} */ ([
      read,
      { kind: 'propose', command: { kind: 'prepare', id, anchor: 'k', part: transaction } },
    ]).map((request) => encode(peerRequestCodec, request)),
    decode: (input) => decode(peerRequestCodec, input),
  },
  'replies of the ranges': {
    errors: ['BytesError'],
    samples: /** @type {const} */ ([
      { kind: 'pages', at: 7, pages: [{ entries, count: 1, rest: { start: 'l', end: 'm' } }] },
    ]).map((reply) => encode(replyCodec, reply)),
    decode: (input) => decode(replyCodec, input),
  },
  'V8 values': {
    errors: ['KvError'],
    samples: values.map((value) => encodeValue(value).data),
    decode: (data) => decodeValue({ encoding: 1, data }),
  },
};

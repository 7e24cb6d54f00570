/** Fuzz targets for the transactional key-value store. */
import { built } from './built.js';

/** @import { Decoder } from './decoders.js' */

const { decodeKey, decodeValue, encodeKey, encodeValue } = await built('cluster/dist/kv/index.js');
const requests = await built('gateways/dist/kv-connect/requests.js');
const { AtomicWrite, SnapshotRead, Watch } = await built('gateways/dist/kv-connect/messages.js');
const { Writer } = await built('gateways/dist/etcd/protobuf/writer.js');

/** @param {any} type @param {object} message */
function encoded(type, message) {
  const writer = new Writer();
  type.write(writer, message);
  return writer.finish();
}

const key = encodeKey(['a', 1]);
const none = new Uint8Array(0);
const mutations = [1, 2, 3, 9].map((mutationType) => ({
  ...{ key, mutationType, value: { encoding: 2, data: new Uint8Array(8) }, expireAtMs: 1e12 },
  ...{ sumMin: none, sumMax: none, sumClamp: false },
}));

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
  'V8 values': {
    errors: ['KvError'],
    samples: values.map((value) => encodeValue(value).data),
    decode: (data) => decodeValue({ encoding: 1, data }),
  },
};

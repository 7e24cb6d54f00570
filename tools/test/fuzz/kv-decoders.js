/** Fuzz targets for the transactional key-value store. */
import { built } from './built.js';

/** @import { Decoder } from './decoders.js' */

const { decodeKey, decodeValue, encodeKey, encodeValue } = await built('cluster/dist/kv/index.js');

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
  'V8 values': {
    errors: ['KvError'],
    samples: values.map((value) => encodeValue(value).data),
    decode: (data) => decodeValue({ encoding: 1, data }),
  },
};

/** Fuzz targets for the DNS port and for Consul's HTTP API. */
import { decodeKvValue, encodeKvValue } from '../../../packages/gateways/src/consul/api/kv-value.ts';
import { parseReadOptions } from '../../../packages/gateways/src/consul/input/read-options.ts';
import { parseService } from '../../../packages/gateways/src/consul/input/service.ts';
import { parseSession } from '../../../packages/gateways/src/consul/input/session.ts';
import { loadCodec } from '../../../packages/gateways/src/dns/codec.ts';
import { EncodedReply } from '../../../packages/gateways/src/dns/encoded-reply.ts';
import { decodeQuery } from '../../../packages/gateways/src/dns/query.ts';

/** @import { Decoder } from './decoders.js' */

// The gateway's `Codec` type omits `encode`, which only the samples need.
const codec = /** @type {ReturnType<typeof loadCodec> & typeof import('dns-packet')} */ (loadCodec());
const name = 'web.service.consul';
/** @type {import('dns-packet').Question[]} */
const questions = [{ type: 'SRV', name }];
const CLIENT_SUBNET = 8;
const edns = /** @type {import('dns-packet').OptAnswer} */ ({
  type: 'OPT',
  name: '.',
  options: [{ code: CLIENT_SUBNET, ip: '10.0.0.0', sourcePrefixLength: 24 }],
});
const reply = new EncodedReply(codec, {
  rcode: 'NOERROR',
  answers: [{ type: 'SRV', class: 'IN', name, ttl: 0, data: { priority: 1, weight: 1, port: 80, target: 'a.consul' } }],
  additionals: [{ type: 'A', class: 'IN', name: 'a.consul', ttl: 0, data: '10.0.0.1' }],
});

/** Whatever is accepted as a query must get a response that decodes. @param {Buffer} input */
function answer(input) {
  const query = decodeQuery(codec, input);
  return query?.kind === 'query' ? codec.decode(reply.write(input, query, 512, { below: () => 0 })) : query;
}

const checks = [
  { HTTP: 'https://[::1]:8443/health?a=b', Interval: '1m30s', Method: 'POST', Header: { a: ['b'] }, Body: 'c' },
  { GRPC: '10.0.0.1:50051/orders', Interval: 5e9, Timeout: '1.5s', Args: null },
  { TCP: ':80', Interval: '1s', FailuresBeforeCritical: 3 },
  { TTL: '10s', Status: 'passing', DeregisterCriticalServiceAfter: '1h' },
];
const service = { Name: 'web', Port: 80, Tags: ['a'], Meta: { zone: 'z' }, Weights: { Passing: 2 }, Checks: checks };

/** @type {Readonly<Record<string, Decoder>>} */
export const DISCOVERY = {
  'DNS queries': {
    errors: [],
    samples: [codec.encode({ questions }), codec.encode({ questions, additionals: [edns] })],
    decode: answer,
  },
  'Consul registrations': {
    errors: ['ApiError'],
    samples: [JSON.stringify({ ...service, TaggedAddresses: { lan: { Address: 'a', Port: 1 } } })],
    decode: parseService,
  },
  'Consul sessions': {
    errors: ['ApiError'],
    samples: [
      JSON.stringify({ Name: 'a', Node: 'n1', TTL: '15s', Behavior: 'delete', LockDelay: '5s' }),
      JSON.stringify({ LockDelay: 5, NodeChecks: ['serfHealth'], ServiceChecks: [{ ID: 'web' }] }),
    ],
    decode: parseSession,
  },
  'Consul query parameters': {
    errors: ['ApiError'],
    samples: ['index=12&wait=120000ms&stale='],
    decode: (input) => parseReadOptions(new URLSearchParams(input.toString())),
  },
  'Consul values': {
    errors: [],
    samples: [encodeKvValue({ flags: 42n, value: Buffer.from('value') })],
    decode: decodeKvValue,
    encode: encodeKvValue,
  },
};

/** Fuzz targets for the etcd gateway's protocols and for etcd's database files. */
import { createServer } from 'node:http';
import { Duplex } from 'node:stream';
import { encodeBatch, encodeCommand } from '../../../packages/cluster/src/core/codec/index.ts';
import { CoreMachine } from '../../../packages/cluster/src/core/machine/index.ts';
import { frame } from '../../../packages/gateways/src/etcd/grpc/call.ts';
import { MessageAssembler } from '../../../packages/gateways/src/etcd/grpc/frames.ts';
import { serveGrpc } from '../../../packages/gateways/src/etcd/grpc/server.ts';
import * as timeouts from '../../../packages/gateways/src/etcd/grpc/timeout.ts';
import { HpackDecoder } from '../../../packages/gateways/src/etcd/h2/hpack-decoder.ts';
import { HpackEncoder } from '../../../packages/gateways/src/etcd/h2/hpack-encoder.ts';
import { decodeHuffman } from '../../../packages/gateways/src/etcd/h2/huffman.ts';
import { PREFACE } from '../../../packages/gateways/src/etcd/h2/protocol.ts';
import { decodeSettings, encodeSettings } from '../../../packages/gateways/src/etcd/h2/settings.ts';
import { serveJson } from '../../../packages/gateways/src/etcd/http1/json-gateway.ts';
import { JsonSplitter } from '../../../packages/gateways/src/etcd/http1/json-splitter.ts';
import * as auth from '../../../packages/gateways/src/etcd/messages/auth.ts';
import * as cluster from '../../../packages/gateways/src/etcd/messages/cluster.ts';
import * as election from '../../../packages/gateways/src/etcd/messages/election.ts';
import * as health from '../../../packages/gateways/src/etcd/messages/health.ts';
import * as kv from '../../../packages/gateways/src/etcd/messages/kv.ts';
import * as lease from '../../../packages/gateways/src/etcd/messages/lease.ts';
import * as lock from '../../../packages/gateways/src/etcd/messages/lock.ts';
import * as maintenance from '../../../packages/gateways/src/etcd/messages/maintenance.ts';
import * as watch from '../../../packages/gateways/src/etcd/messages/watch.ts';
import { fromJson, toJson } from '../../../packages/gateways/src/etcd/protobuf/json.ts';
import { databaseFile } from '../../../packages/gateways/src/etcd/snapshot/database-file.ts';
import { DatabaseReader } from '../../../packages/gateways/src/etcd/snapshot/database-reader.ts';
import { toGrpcError } from '../../../packages/gateways/src/etcd/translate/errors.ts';
import * as target from '../../../packages/gateways/src/http/target.ts';
import { text } from './inputs.js';

/** @import { Decoder } from './decoders.js' */

const types = [auth, cluster, election, health, kv, lease, lock, maintenance, watch]
  .flatMap((module) => Object.values(module))
  .filter((value) => typeof value === 'object' && value !== null && 'readInto' in value);
const typeOf = (/** @type {string} */ name) => types.find((type) => type.name === name);
const RangeRequest = typeOf('RangeRequest');

/**
 * @param {any} type
 * @param {any} message
 */
function written(type, message) {
  return frame(type, message).subarray(5);
}

/**
 * Creates a message with every field set, nested up to `depth` levels.
 *
 * @param {any} type
 * @param {number=} depth
 * @returns {any}
 */
function full(type, depth = 3) {
  const message = type.create();
  for (const field of type.fields) {
    const { kind, repeated, message: nested } = field.type;
    if (kind === 'message' && depth === 0) continue;
    /** @type {Record<string, () => any>} */
    const some = {
      bytes: () => Buffer.from('k'),
      string: () => 's',
      bool: () => true,
      message: () => full(nested(), depth - 1),
    };
    const value = (some[kind] ?? (() => 1))();
    if (
      field.oneof === undefined ||
      field.rivals?.every((/** @type {string} */ rival) => message[rival] === undefined)
    ) {
      message[field.name] = repeated ? [value] : value;
    }
  }
  return message;
}

/** One fuzz target covers all protobuf types. The first byte of the input selects the type. */
const MESSAGES = types.map((type, i) => Buffer.concat([Buffer.of(i), written(type, full(type))]));
const typeAt = (/** @type {Buffer} */ input) => types[(input[0] ?? 0) % types.length];

/** @param {Buffer} input */
function blocks(input) {
  const decoder = new HpackDecoder();
  const middle = input.length >> 1;
  return [decoder.decode(input.subarray(0, middle)), decoder.decode(input.subarray(middle))];
}

/** @param {readonly string[]} fields */
const block = (fields) => new HpackEncoder().encode({ fields });
const HEAD = [
  ':method',
  'POST',
  ':scheme',
  'http',
  ':path',
  '/etcdserverpb.KV/Range',
  ':authority',
  'n1',
  'content-type',
  'application/grpc',
  'te',
  'trailers',
];

/** @param {number} type @param {number} flags @param {number} id @param {Uint8Array} payload */
function http2Frame(type, flags, id, payload) {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(id, 5);
  return Buffer.concat([head, payload]);
}

/** A logger that throws on `error`, because the gateway logs only unexpected failures at that level. */
const LOG = {
  error(/** @type {string} */ message, /** @type {any} */ fields) {
    throw new Error(`${message} ${JSON.stringify(fields)}`);
  },
  warn() {},
  info() {},
  debug() {},
};
/** @type {import('../../../packages/gateways/src/etcd/grpc/method.ts').Method} */
const method = {
  kind: 'unary',
  request: RangeRequest,
  response: typeOf('RangeResponse'),
  handle: async () => typeOf('RangeResponse').create(),
};
const options = {
  methods: new Map([['/etcdserverpb.KV/Range', method]]),
  messageMaxBytes: 100_000,
  concurrentStreamsMax: 10,
  translateError: (/** @type {any} */ error, /** @type {any} */ context) => toGrpcError(error, context, LOG),
};

/** An in-memory socket that discards writes. The caller pushes its incoming data. */
class Peer extends Duplex {
  /** @override */
  _read() {}
  /** @override @param {any} _chunk @param {any} _encoding @param {() => void} done */
  _write(_chunk, _encoding, done) {
    done();
  }
  setTimeout() {}
  setNoDelay() {}
}

/**
 * Feeds the input to a gRPC server connection, which may fail only with a protocol error.
 *
 * @param {Buffer} input
 */
async function connection(input) {
  /** @type {Error | undefined} */
  let reason;
  const served = serveGrpc(new Peer(), options, (/** @type {Error | undefined} */ error) => {
    reason = error;
  });
  const middle = input.length >> 1;
  served.receive(input.subarray(0, middle));
  served.receive(input.subarray(middle));
  await new Promise((resolve) => setImmediate(resolve));
  served.destroy();
  if (reason !== undefined) throw reason;
}

const server = createServer((request, response) => {
  target.pathOf(request.url ?? '');
  target.queryOf(request.url ?? '');
  if (target.faultOf(request) === undefined) serveJson(request, response, /** @type {any} */ (method), options);
  else response.end();
});

/**
 * Feeds the input to an HTTP/1 connection. No request may cause an uncaught exception.
 *
 * @param {Buffer} input
 */
async function http1(input) {
  const peer = new Peer();
  server.emit('connection', peer);
  peer.push(input);
  peer.push(null);
  for (let turn = 0; turn < 4; turn++) await new Promise((resolve) => setImmediate(resolve));
  peer.destroy();
}

const JSON_BODY = JSON.stringify(toJson(typeOf('TxnRequest'), full(typeOf('TxnRequest'))));

/** @param {Buffer} input */
function jsonBody(input) {
  const splitter = new JsonSplitter(100_000);
  return splitter
    .push(input.toString())
    .map((/** @type {unknown} */ json) => fromJson(typeOf('TxnRequest'), /** @type {any} */ (json)));
}

/** @param {Buffer} input */
function assembled(input) {
  /** @type {Buffer[]} */
  const messages = [];
  const assembler = new MessageAssembler(100_000);
  const middle = input.length >> 1;
  for (const part of [input.subarray(0, middle), input.subarray(middle)]) {
    if (
      assembler.push(part, (/** @type {Uint8Array} */ message) => void messages.push(Buffer.from(message))) !==
      undefined
    )
      break;
  }
  return messages;
}

function database() {
  const machine = new CoreMachine();
  const asked = /** @type {const} */ ([
    { kind: 'lease-grant', id: 7, ttlSeconds: 60 },
    { kind: 'put', key: text('a'), value: text('1'), lease: 7 },
    { kind: 'put', key: text('b'), value: text('2') },
    { kind: 'delete-range', key: text('a') },
  ]);
  for (const [i, command] of asked.entries()) machine.apply(i + 1, encodeBatch([encodeCommand(command)]), undefined);
  const view = machine.freeze();
  return Buffer.concat(Array.from(databaseFile(view, []), ({ bytes }) => Buffer.from(bytes)).slice(0, -1));
}

/** @param {Buffer} input */
async function fromDatabase(input) {
  const source = {
    sizeBytes: input.length,
    read(/** @type {number} */ at, /** @type {number} */ length) {
      if (at < 0 || at + length > input.length)
        throw new Error(`a read of ${length} bytes at offset ${at} is out of bounds`);
      return input.subarray(at, at + length);
    },
  };
  await new CoreMachine().restore(new DatabaseReader(source).snapshot());
}

const SETTINGS = encodeSettings([
  [3, 100],
  [4, 70_000],
]);
const CALL = Buffer.concat([
  PREFACE,
  http2Frame(4, 0, 0, SETTINGS),
  http2Frame(1, 4, 1, block(HEAD)),
  http2Frame(0, 1, 1, frame(RangeRequest, full(RangeRequest))),
  http2Frame(8, 0, 0, Buffer.from([0, 0, 1, 0])),
  http2Frame(6, 0, 0, Buffer.alloc(8)),
  http2Frame(3, 0, 1, Buffer.from([0, 0, 0, 8])),
]);
const POST = `POST /v3/kv/range?x=%41 HTTP/1.1\r\nHost: n1\r\nGrpc-Timeout: 1S\r\nContent-Length: 15\r\n\r\n{"key":"Zm9v"}\n`;

/** @type {Readonly<Record<string, Decoder>>} */
export const ETCD = {
  'protobuf messages': {
    errors: ['ProtobufError'],
    samples: MESSAGES,
    decode: (input) => ({ at: (input[0] ?? 0) % types.length, message: typeAt(input).decode(input.subarray(1)) }),
    encode: ({ at, message }) => Buffer.concat([Buffer.of(at), written(types[at], message)]),
  },
  'JSON gateway bodies': {
    errors: ['SyntaxError', 'ProtobufError'],
    samples: [JSON_BODY, '{"compare":[]}{}'],
    decode: jsonBody,
  },
  'HTTP/2 connections': { errors: ['ConnectionError'], samples: [CALL], decode: connection },
  'HTTP/2 header blocks': {
    errors: ['ConnectionError'],
    samples: [Buffer.concat([block(HEAD), block(HEAD)])],
    decode: blocks,
  },
  'HTTP/2 settings': {
    errors: ['ConnectionError'],
    samples: [SETTINGS],
    decode: decodeSettings,
    encode: encodeSettings,
  },
  'Huffman codes': {
    errors: ['ConnectionError'],
    samples: [Buffer.from('f1e3c2e5f23a6ba0ab90f4ff', 'hex')],
    decode: (input) => decodeHuffman(input, 0, input.length),
  },
  'gRPC frames': { errors: [], samples: [frame(RangeRequest, full(RangeRequest))], decode: assembled },
  'gRPC timeouts': {
    errors: [],
    samples: ['100m', '1H'],
    decode: (input) => [
      timeouts.parseTimeout(input.toString('latin1')),
      timeouts.parseGatewayTimeout(input.toString('latin1')),
    ],
  },
  'HTTP/1 requests': {
    errors: [],
    samples: [
      POST,
      POST.replace('Content-Length: 15', 'Transfer-Encoding: chunked').replace(
        '{"key":"Zm9v"}\n',
        '2\r\n{}\r\n0\r\n\r\n',
      ),
    ],
    decode: http1,
  },
  'etcd databases': { errors: ['BoltError'], samples: [database()], decode: fromDatabase },
};

/** Fuzz targets for the native protocol between nodes and clients. */

import { decodeMembers } from '../../../packages/cluster/src/client/calls/requester.ts';
import { decodeRevision } from '../../../packages/cluster/src/client/connection/data-loss-detector.ts';
import * as commands from '../../../packages/cluster/src/commands/encoding.ts';
import * as answers from '../../../packages/cluster/src/commands/responses.ts';
import { CoreMachine } from '../../../packages/cluster/src/core/machine/index.ts';
import { decodeInSlices } from '../../../packages/cluster/src/core/machine/large-responses.ts';
import { runToEnd, WorkMeter } from '../../../packages/cluster/src/core/machine/work-meter.ts';
import * as leases from '../../../packages/cluster/src/core/service/leader/lease-status.ts';
import * as admin from '../../../packages/cluster/src/protocol/codec/admin-requests.ts';
import * as keys from '../../../packages/cluster/src/protocol/codec/key-requests.ts';
import * as statuses from '../../../packages/cluster/src/protocol/codec/statuses.ts';
import * as txns from '../../../packages/cluster/src/protocol/codec/txn-requests.ts';
import * as users from '../../../packages/cluster/src/protocol/codec/users.ts';
import * as watches from '../../../packages/cluster/src/protocol/codec/watches.ts';
import { ItemWriter, readItems } from '../../../packages/cluster/src/protocol/envelope.ts';
import * as failures from '../../../packages/cluster/src/protocol/failures.ts';
import { coreError } from '../../../packages/cluster/src/protocol/messages.ts';
import * as snapshots from '../../../packages/cluster/src/raft/snapshots/snapshot-messages.ts';
import * as header from '../../../packages/cluster/src/storage/snapshot-format.ts';
import * as wire from '../../../packages/cluster/src/wire/index.ts';
import { ByteReader, ByteWriter } from '../../../packages/patterns/src/base/index.ts';
import { NodeId } from '../../../packages/patterns/src/consensus/raft/index.ts';
import { streamOf, text } from './inputs.js';

/** @import { Decoder } from './decoders.js' */

const configuration = { voters: [1, 2, 3].map(NodeId.of), outgoing: [], learners: [NodeId.of(4)], learnersNext: [] };
const permission = /** @type {const} */ ({ access: 'read-write', key: text('k'), rangeEnd: text('l') });
const kv = { key: text('k'), value: text('value'), createRevision: 2, modRevision: 300, version: 3, lease: 7 };
const range = /** @type {const} */ ({
  kind: 'range',
  key: text('k'),
  rangeEnd: text('l'),
  limit: 3,
  revision: 300,
  sortOrder: 'descend',
  sortTarget: 'mod',
});
const put = /** @type {const} */ ({ kind: 'put', key: text('k'), value: text('value'), lease: 7, prevKv: true });
const remove = /** @type {const} */ ({ kind: 'delete-range', key: text('k'), rangeEnd: text('l'), prevKv: true });
const compare = /** @type {const} */ ([
  { key: text('k'), target: 'version', result: 'greater', operand: 3 },
  { key: text('k'), rangeEnd: text('l'), target: 'value', result: 'equal', operand: text('x') },
]);
const inner = /** @type {const} */ ({ kind: 'txn', compare: [], success: [put], failure: [range] });
const txn = /** @type {const} */ ({ kind: 'txn', compare, success: [put, range, inner], failure: [remove] });

const member = { id: 1, name: 'n1', peerAddress: 'n1:1', clientUrls: ['http://n1:2'], isLearner: true };
const alarm = /** @type {const} */ ({ kind: 'alarm', action: 'activate', memberId: 1, alarm: 'no-space' });

/**
 * Creates a fuzz target from a reader, a writer and sample values.
 *
 * @param {(reader: any) => any} read
 * @param {(writer: any, value: any) => void} write
 * @param {...any} values
 * @returns {Decoder}
 */
function body(read, write, ...values) {
  const encode = (/** @type {any} */ value) => {
    const writer = new ByteWriter(64);
    write(writer, value);
    return writer.take();
  };
  return {
    errors: ['BytesError'],
    samples: values.map(encode),
    decode: (input) => read(new ByteReader(input)),
    encode,
  };
}

/**
 * @param {(input: Uint8Array) => any} decode
 * @param {(value: any) => Uint8Array} encode
 * @param {string} error
 * @param {...any} values
 * @returns {Decoder}
 */
function whole(decode, encode, error, ...values) {
  return { errors: [error], samples: values.map(encode), decode, encode };
}

const joined = (/** @type {readonly Uint8Array[]} */ parts) => Buffer.concat(parts);

/** @param {Uint8Array} input */
function frames(input) {
  /** @type {[number, Uint8Array][]} */
  const seen = [];
  const decoder = new wire.FrameDecoder((/** @type {number} */ kind, /** @type {Uint8Array} */ payload) =>
    seen.push([kind, payload.slice()]),
  );
  // Push the input in two chunks, to exercise frames that span a chunk boundary.
  const middle = input.length >> 1;
  decoder.push(input.subarray(0, middle));
  if (middle > wire.PREFACE.length) decoder.established();
  decoder.push(input.subarray(middle));
  return seen;
}

/** @param {readonly [number, Uint8Array][]} seen */
function framed(seen) {
  const writer = new wire.FrameWriter();
  for (const [kind, payload] of seen) writer.simple(kind, payload);
  return joined([wire.PREFACE, ...writer.take()]);
}

/** @param {Uint8Array} input */
function raftMessages(input) {
  /** @type {any[]} */
  const out = [];
  wire.readRaftMessages(input, out);
  return out;
}

/** @param {readonly any[]} messages */
function raftFrame(messages) {
  const frame = new wire.RaftFrame(new wire.EntryEncoder());
  for (const { group, message, history } of messages) frame.add(group, message, history);
  return joined(frame.take());
}

const entries = [
  { kind: 'data', index: 5, term: 2, data: text('data') },
  { kind: 'configuration', index: 6, term: 3, configuration },
  { kind: 'empty', index: 7, term: 3 },
];
const messages = [
  { kind: 'append-request', term: 3, prevIndex: 4, prevTerm: 2, commit: 4, entries },
  { kind: 'vote-request', term: 300, preVote: true, transfer: false, lastIndex: 9, lastTerm: 2 },
  { kind: 'heartbeat', term: 3, commit: 4, round: 5, quiesce: false },
].map((message, group) => ({ group, message }));

/** @param {Uint8Array} input */
function items(input) {
  /** @type {[number, number, Uint8Array][]} */
  const seen = [];
  readItems(input, {
    item: (
      /** @type {number} */ id,
      /** @type {number} */ code,
      /** @type {Uint8Array} */ payload,
      /** @type {number} */ start,
      /** @type {number} */ end,
    ) => void seen.push([id, code, payload.slice(start, end)]),
  });
  return seen;
}

/** @param {readonly [number, number, Uint8Array][]} seen */
function itemsFrame(seen) {
  if (seen.length === 0) return new Uint8Array(0);
  const writer = new ItemWriter(new ByteWriter(64), 1);
  for (const [id, code, content] of seen) {
    writer.begin(id, code).raw(content);
    writer.end();
  }
  return writer.take().subarray(wire.FRAME_HEADER_BYTES);
}

async function snapshot() {
  const machine = new CoreMachine();
  const asked = /** @type {const} */ ([
    { kind: 'common-version', version: 3, members: [] },
    put,
    { ...put, lease: 0 },
    { kind: 'lease-grant', id: 9, ttlSeconds: 60 },
    { kind: 'member-put', member },
    alarm,
    { kind: 'users', action: 'add-user', user: 'u', role: '', secret: 'x' },
    { kind: 'users', action: 'add-role', user: '', role: 'r', secret: '' },
    { kind: 'users', action: 'permit', user: '', role: 'r', secret: '', permission },
  ]);
  for (const [i, command] of asked.entries()) {
    machine.apply(i + 1, commands.encodeBatch([commands.encodeCommand(command)]), undefined);
  }
  const chunks = [];
  for await (const chunk of machine.snapshot()) chunks.push(chunk.slice());
  return joined(chunks);
}

/** @param {Uint8Array} input */
async function restored(input) {
  const middle = input.length >> 1;
  await new CoreMachine().restore(streamOf(input.subarray(0, middle), input.subarray(middle)));
}

const responses = /** @type {const} */ ([
  { kind: 'range', revision: 300, kvs: [kv], more: true, count: 2 },
  { kind: 'txn', revision: 3, succeeded: true, responses: [{ kind: 'put', revision: 3, prevKv: kv }] },
]).map(answers.encodeResponse);
const hello = { versionMin: 7, versionMax: 7, clusterId: 7 };
const mark = { index: 9, term: 2, configuration };

/** @type {Readonly<Record<string, Decoder>>} */
export const NATIVE = {
  frames: whole(frames, framed, 'WireError', [
    [1, text('abc')],
    [200, text('')],
  ]),
  // No round trip here: a hello of an unsupported version decodes, so that the node can reject it.
  hello: {
    errors: ['WireError'],
    samples: /** @type {const} */ ([
      { ...hello, role: 'peer', from: NodeId.of(1), to: NodeId.of(2), incarnation: 3 },
      { ...hello, role: 'client', clientId: 'c' },
    ]).map(wire.encodeHello),
    decode: wire.decodeHello,
  },
  welcome: whole(wire.decodeWelcome, wire.encodeWelcome, 'WireError', {
    version: 7,
    clusterId: 7,
    nodeId: 1,
    incarnation: 2,
    frameBytesMax: 70_000,
  }),
  refusal: whole(wire.decodeRefusal, wire.encodeRefusal, 'WireError', { code: 'wrong-cluster', message: 'why' }),
  'raft messages': whole(raftMessages, raftFrame, 'WireError', messages),
  'snapshot requests': whole(
    snapshots.decodeSnapshotRequest,
    snapshots.encodeSnapshotRequest,
    'WireError',
    { kind: 'offer', group: 0, term: 2, mark, sizeBytes: 1000 },
    { kind: 'chunk', group: 0, index: 9, position: 3, bytes: text('part') },
  ),
  'snapshot replies': whole(
    snapshots.decodeSnapshotReply,
    snapshots.encodeSnapshotReply,
    'WireError',
    { kind: 'continue', position: 3 },
    { kind: 'rejected', reason: 'busy' },
  ),
  snapshots: { errors: ['CoreError'], samples: [await snapshot()], decode: restored },
  'snapshot headers': {
    errors: ['StorageError'],
    samples: [header.encodeHeader({ clusterId: 7, nodeId: 1, group: 0, mark }).bytes],
    decode: (input) => header.decodeHeader(input, 'it'),
  },
  requests: whole(items, itemsFrame, 'WireError', [
    [1, 2, text('abc')],
    [3, 4, text('')],
  ]),
  failures: body(failures.readFailure, (writer, { error, leader }) => failures.writeFailure(writer, error, leader), {
    error: coreError('not-leader'),
    leader: { host: 'n1', port: 7 },
  }),
  commands: {
    errors: ['CoreError'],
    samples: /** @type {const} */ ([put, txn, remove, { kind: 'add', key: text('k'), by: 2 }, alarm]).map((command) =>
      commands.onBehalfOf(
        { name: 'u', generation: 3 },
        commands.encodeCommand(command, { session: 5, sequence: 6, acknowledgedBelow: 4 }),
      ),
    ),
    decode: commands.decodeCommand,
  },
  responses: {
    errors: ['CoreError'],
    samples: responses,
    decode: answers.decodeResponse,
  },
  'sliced responses': {
    errors: ['BytesError'],
    samples: responses,
    decode: (input) => runToEnd(decodeInSlices(input, new WorkMeter(4))),
  },
  'sliced lease statuses': {
    errors: [],
    samples: [runToEnd(leases.encodeLeaseStatus({ id: 7, grantedSeconds: 60, remainingSeconds: 59 }, [text('k')]))],
    decode: (input) => runToEnd(leases.decodeLeaseStatus(input)),
  },
  ranges: body(keys.readRange, keys.writeRange, range),
  transactions: body(txns.readTxn, txns.writeTxn, txn),
  'watch requests': body(watches.readWatchRequest, watches.writeWatchRequest, {
    key: text('k'),
    rangeEnd: text('l'),
    startRevision: 5,
    prevKv: true,
  }),
  'watch messages': {
    errors: ['CoreError'],
    samples: /** @type {const} */ ([
      { kind: 'events', revision: 300, events: [{ type: 'put', kv, prevKv: kv }] },
      { kind: 'canceled', revision: 3, reason: 'why', compactRevision: 2 },
    ]).map(watches.encodeWatchMessage),
    decode: watches.decodeWatchMessage,
    encode: watches.encodeWatchMessage,
  },
  'lease statuses': body(statuses.readLeaseStatus, statuses.writeLeaseStatus, {
    id: 7,
    grantedSeconds: 60,
    remainingSeconds: 59,
    keys: [text('k')],
  }),
  members: body(statuses.readMemberStatus, statuses.writeMemberStatus, member),
  removals: body(admin.readRemoval, admin.writeRemoval, { id: 3, force: false }, { id: 3, force: true }),
  'member lists': {
    errors: ['BytesError'],
    samples: [
      encoded((writer) => {
        writer.uint(1);
        statuses.writeMemberStatus(writer, member);
      }),
    ],
    decode: (input) => decodeMembers(new ByteReader(input)),
  },
  revisions: {
    errors: ['BytesError'],
    samples: [answers.encodeResponse({ kind: 'compact', revision: 300 })],
    decode: (input) => decodeRevision(new ByteReader(input)),
  },
  statuses: {
    errors: ['BytesError'],
    samples: [encoded((writer) => writer.text('{"raft":{}}'))],
    decode: (input) => statuses.decodeStatus(new ByteReader(input)),
  },
  'user changes': body(
    users.readUserChange,
    users.writeUserChange,
    { action: 'permit', user: '', role: 'r', permission },
    { action: 'add-user', user: 'u', password: 'p' },
  ),
  'auth info': body(users.readAuthInfo, users.writeAuthInfo, {
    enabled: true,
    authRevision: 3,
    revision: 2,
    users: [{ name: 'u', roles: ['r'] }],
    roles: [{ name: 'r', permissions: [permission] }],
  }),
};

/** @param {(writer: any) => void} write */
function encoded(write) {
  const writer = new ByteWriter(64);
  write(writer);
  return writer.take();
}

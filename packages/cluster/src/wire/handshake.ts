import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { NodeId } from '@quorate/patterns/consensus/raft';
import { decoding, WireError } from './error.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from './frame.ts';
import { HISTORIES_SINCE, NO_HISTORY } from './history.ts';

/** The first message from the side that opens a connection. */
export type Hello = {
  readonly versionMin: number;
  readonly versionMax: number;
  /** 0 if a client does not know the cluster id yet. `Welcome` has it. */
  readonly clusterId: number;
} & (
  | {
      readonly role: 'peer';
      readonly from: NodeId;
      /** The node that the caller expects to reach. */
      readonly to: NodeId;
      /** A random number per process, which distinguishes a second connection from a restart. */
      readonly incarnation: number;
      /** The settled history of the caller's core, if it has one. */
      readonly history?: number;
    }
  | { readonly role: 'client'; readonly clientId: string }
);

/** The response to an accepted hello. */
export interface Welcome {
  /** The highest version that both sides support. */
  readonly version: number;
  readonly clusterId: number;
  readonly nodeId: NodeId;
  readonly incarnation: number;
  /** The largest frame that this side accepts. */
  readonly frameBytesMax: number;
}

export type RefusalCode =
  | 'wrong-protocol'
  | 'wrong-version'
  | 'wrong-cluster'
  | 'wrong-node'
  | 'unknown-peer'
  /** The two nodes already have a connection, which is kept. */
  | 'duplicate'
  | 'overloaded'
  | 'stopping'
  /** The certificate is missing or not accepted. Releases without this code read it as `other`. */
  | 'not-trusted'
  /** The two nodes come from different foundings of their cluster. */
  | 'other-history'
  /** Any other reason, including codes from later releases. */
  | 'other';

/** The response to a refused hello. The message says what was wrong and what to do. */
export interface Refusal {
  readonly code: RefusalCode;
  readonly message: string;
}

/** Encoded by index. An index is never reused. */
const REFUSALS: readonly RefusalCode[] = [
  'wrong-protocol',
  'wrong-version',
  'wrong-cluster',
  'wrong-node',
  'unknown-peer',
  'duplicate',
  'overloaded',
  'stopping',
  'other',
  'not-trusted',
  'other-history',
];

const TEXT_BYTES_MAX = 900;
/** UTF-8 takes at most three bytes for a UTF-16 unit. */
const TEXT_UNITS_MAX = TEXT_BYTES_MAX / 3;

export function encodeHello(hello: Hello): Uint8Array {
  const w = new ByteWriter(64);
  w.uint(hello.versionMin);
  w.uint(hello.versionMax);
  w.uint(hello.clusterId);
  if (hello.role === 'peer') {
    w.u8(0);
    w.uint(hello.from);
    w.uint(hello.to);
    w.uint(hello.incarnation);
    w.uint(hello.history ?? NO_HISTORY);
  } else {
    w.u8(1);
    w.text(hello.clientId.slice(0, TEXT_UNITS_MAX));
  }
  return w.take();
}

/**
 * Decodes a hello, ignoring trailing fields from later versions. The version is checked first, so that an unsupported
 * one is not reported as malformed.
 */
export function decodeHello(payload: Uint8Array): Hello | Refusal {
  return decoding('hello', () => {
    const r = new ByteReader(payload);
    const versionMin = r.uint();
    const versionMax = r.uint();
    if (versionMin > PROTOCOL_VERSION || versionMax < PROTOCOL_VERSION_MIN) {
      const message = `the caller supports protocol versions ${versionMin} to ${versionMax}, but the node supports ${PROTOCOL_VERSION_MIN} to ${PROTOCOL_VERSION}: upgrade one release at a time`;
      return { code: 'wrong-version', message };
    }
    const clusterId = r.uint();
    const role = r.u8();
    if (role === 0) {
      const from = NodeId.of(r.uint());
      const to = NodeId.of(r.uint());
      const hello = { versionMin, versionMax, clusterId, role: 'peer', from, to, incarnation: r.uint() } as const;
      const history = versionMax < HISTORIES_SINCE ? NO_HISTORY : r.uint();
      return history === NO_HISTORY ? hello : { ...hello, history };
    }
    if (role === 1) return { versionMin, versionMax, clusterId, role: 'client', clientId: r.text(TEXT_BYTES_MAX) };
    throw new WireError('malformed', `hello: role ${role} is unknown: 0 (peer) or 1 (client) expected`);
  });
}

export function encodeWelcome(welcome: Welcome): Uint8Array {
  const w = new ByteWriter(64);
  w.uint(welcome.version);
  w.uint(welcome.clusterId);
  w.uint(welcome.nodeId);
  w.uint(welcome.incarnation);
  w.uint(welcome.frameBytesMax);
  return w.take();
}

export function decodeWelcome(payload: Uint8Array): Welcome {
  return decoding('welcome', () => {
    const r = new ByteReader(payload);
    const version = r.uint();
    if (version < PROTOCOL_VERSION_MIN || version > PROTOCOL_VERSION) {
      throw new WireError(
        'malformed',
        `welcome: the peer chose protocol version ${version}, but this release supports ${PROTOCOL_VERSION_MIN} to ${PROTOCOL_VERSION}`,
      );
    }
    const clusterId = r.uint();
    const nodeId = NodeId.of(r.uint());
    return { version, clusterId, nodeId, incarnation: r.uint(), frameBytesMax: r.uint() };
  });
}

export function encodeRefusal(refusal: Refusal): Uint8Array {
  const w = new ByteWriter(128);
  w.uint(REFUSALS.indexOf(refusal.code));
  w.text(refusal.message.slice(0, TEXT_UNITS_MAX));
  return w.take();
}

export function decodeRefusal(payload: Uint8Array): Refusal {
  return decoding('refusal', () => {
    const r = new ByteReader(payload);
    const code = REFUSALS[r.uint()] ?? 'other';
    return { code, message: r.text(TEXT_BYTES_MAX) };
  });
}

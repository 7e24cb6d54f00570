import { ByteReader, BytesError, type ByteWriter } from '@quorate/patterns/base';
import type { RaftMessage } from '@quorate/patterns/consensus/raft';
import { malformed } from './error.ts';
import type { History } from './history.ts';
import { readEntries } from './raft-entries.ts';

/**
 * The encoding of Raft messages. A frame carries any number of (group, message) pairs, so that the heartbeats of all
 * groups to one node share a frame:
 *
 *     { uint group   [u8 12 | settled << 4   uint history]   u8 kind | flags << 4   fields }*
 */
const VOTE_REQUEST = 0;
const VOTE_RESPONSE = 1;
const APPEND_REQUEST = 2;
const APPEND_ACCEPTED = 3;
const APPEND_REJECTED = 4;
const HEARTBEAT = 5;
const HEARTBEAT_RESPONSE = 6;
const TIMEOUT_NOW = 7;
const READ_REQUEST = 8;
const READ_RESPONSE = 9;
const REPAIR_REQUEST = 10;
const REPAIR_RESPONSE = 11;
/** A prefix that names the sender's history. */
const HISTORY = 12;

const FLAG_A = 0x10;
const FLAG_B = 0x20;

/** Writes a message except for an append's entries, which the caller encodes once for all followers. */
export function writeRaftMessage(w: ByteWriter, group: number, message: RaftMessage, history?: History): void {
  w.uint(group);
  if (history !== undefined) {
    w.u8(HISTORY | (history.isSettled ? FLAG_A : 0));
    w.uint(history.id);
  }
  switch (message.kind) {
    case 'vote-request':
      w.u8(VOTE_REQUEST | (message.preVote ? FLAG_A : 0) | (message.transfer ? FLAG_B : 0));
      w.uint(message.term);
      w.uint(message.lastIndex);
      w.uint(message.lastTerm);
      return;
    case 'vote-response':
      w.u8(VOTE_RESPONSE | (message.preVote ? FLAG_A : 0) | (message.granted ? FLAG_B : 0));
      w.uint(message.term);
      return;
    case 'append-request':
      w.u8(APPEND_REQUEST);
      w.uint(message.term);
      w.uint(message.prevIndex);
      w.uint(message.prevTerm);
      w.uint(message.commit);
      return;
    case 'append-accepted':
      w.u8(APPEND_ACCEPTED);
      w.uint(message.term);
      w.uint(message.matchIndex);
      return;
    case 'append-rejected':
      w.u8(APPEND_REJECTED);
      w.uint(message.term);
      w.uint(message.rejectedIndex);
      w.uint(message.hintIndex);
      w.uint(message.hintTerm);
      return;
    case 'heartbeat':
      w.u8(HEARTBEAT | (message.quiesce ? FLAG_A : 0));
      w.uint(message.term);
      w.uint(message.commit);
      w.uint(message.round);
      return;
    case 'heartbeat-response':
      w.u8(HEARTBEAT_RESPONSE);
      w.uint(message.term);
      w.uint(message.round);
      return;
    case 'timeout-now':
      w.u8(TIMEOUT_NOW);
      w.uint(message.term);
      return;
    case 'read-request':
      w.u8(READ_REQUEST);
      w.uint(message.term);
      w.uint(message.id);
      return;
    case 'read-response':
      w.u8(READ_RESPONSE | (message.index === undefined ? 0 : FLAG_A));
      w.uint(message.term);
      w.uint(message.id);
      if (message.index !== undefined) w.uint(message.index);
      return;
    case 'repair-request':
      w.u8(REPAIR_REQUEST);
      w.uint(message.term);
      w.uint(message.id);
      return;
    case 'repair-response':
      w.u8(REPAIR_RESPONSE);
      w.uint(message.term);
      w.uint(message.id);
      w.uint(message.index);
      return;
  }
}

export interface GroupMessage {
  readonly group: number;
  readonly message: RaftMessage;
  /** Absent if the sender runs a version before `HISTORIES_SINCE`. */
  readonly history?: History | undefined;
}

/** Appends a frame's messages to `out`, or throws `WireError` and appends none. Entry data are views of `payload`. */
export function readRaftMessages(payload: Uint8Array, out: GroupMessage[]): void {
  const before = out.length;
  try {
    const r = new ByteReader(payload);
    while (r.remaining > 0) out.push(readGroupMessage(r));
  } catch (error) {
    out.length = before;
    throw malformed('raft messages', error);
  }
}

function readGroupMessage(r: ByteReader): GroupMessage {
  const group = r.uint();
  const tag = r.u8();
  if ((tag & ~FLAG_A) !== HISTORY) return { group, message: readMessage(r, tag) };
  const history = { id: r.uint(), isSettled: tag !== HISTORY };
  return { group, message: readMessage(r, r.u8()), history };
}

function readMessage(r: ByteReader, tag: number): RaftMessage {
  const a = (tag & FLAG_A) !== 0;
  const b = (tag & FLAG_B) !== 0;
  checkFlags(r, tag);
  const term = r.uint();
  switch (tag & 0x0f) {
    case VOTE_REQUEST:
      return { kind: 'vote-request', term, preVote: a, transfer: b, lastIndex: r.uint(), lastTerm: r.uint() };
    case VOTE_RESPONSE:
      return { kind: 'vote-response', term, preVote: a, granted: b };
    case APPEND_REQUEST: {
      const prevIndex = r.uint();
      const prevTerm = r.uint();
      const commit = r.uint();
      const entries = readEntries(r, prevIndex, prevTerm);
      return { kind: 'append-request', term, prevIndex, prevTerm, commit, entries };
    }
    case APPEND_ACCEPTED:
      return { kind: 'append-accepted', term, matchIndex: r.uint() };
    case APPEND_REJECTED:
      return { kind: 'append-rejected', term, rejectedIndex: r.uint(), hintIndex: r.uint(), hintTerm: r.uint() };
    case HEARTBEAT:
      return { kind: 'heartbeat', term, commit: r.uint(), round: r.uint(), quiesce: a };
    case HEARTBEAT_RESPONSE:
      return { kind: 'heartbeat-response', term, round: r.uint() };
    case TIMEOUT_NOW:
      return { kind: 'timeout-now', term };
    case READ_REQUEST:
      return { kind: 'read-request', term, id: r.uint() };
    case READ_RESPONSE:
      return { kind: 'read-response', term, id: r.uint(), index: a ? r.uint() : undefined };
    case REPAIR_REQUEST:
      return { kind: 'repair-request', term, id: r.uint() };
    case REPAIR_RESPONSE:
      return { kind: 'repair-response', term, id: r.uint(), index: r.uint() };
    default:
      throw new BytesError(`message kind ${tag & 0x0f} is unknown`, r.offset);
  }
}

/**
 * The flags allowed for each message kind. Unknown flags are an error, because they could change a message's meaning.
 */
const FLAGS: readonly number[] = [FLAG_A | FLAG_B, FLAG_A | FLAG_B, 0, 0, 0, FLAG_A, 0, 0, 0, FLAG_A, 0, 0];

function checkFlags(r: ByteReader, tag: number): void {
  const allowed = FLAGS[tag & 0x0f] ?? 0xf0;
  if ((tag & 0xf0 & ~allowed) !== 0)
    throw new BytesError(`flags ${tag >> 4} of message kind ${tag & 0x0f} are unknown`, r.offset);
}

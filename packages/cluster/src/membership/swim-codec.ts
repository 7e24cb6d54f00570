/** Encodes and decodes SWIM messages. */
import { type ByteReader, BytesError, type ByteWriter } from '@quorate/patterns/base';
import type { MemberRank, MemberUpdate, SwimMessage } from '@quorate/patterns/detection';
import { findAddress } from '../protocol/addresses.ts';

/** Encoded by index. An index is never reused. */
const KINDS = ['ping', 'ping-req', 'ack', 'nack', 'sync', 'synced', 'news'] as const;
const RANKS: readonly MemberRank[] = ['alive', 'suspect', 'dead', 'left'];
const NAME_BYTES_MAX = 300;

/** Writes a message without its updates, which follow after their count. */
export function writeKind(message: SwimMessage, writer: ByteWriter): void {
  writer.u8(KINDS.indexOf(message.kind));
  if ('seq' in message) writer.uint(message.seq);
  if ('target' in message) writer.text(message.target);
}

/** Throws `BytesError` if the message is malformed. */
export function readMessage(reader: ByteReader): SwimMessage {
  const kind = KINDS[reader.u8()];
  switch (kind) {
    case 'ping':
    case 'ping-req':
      return { kind, seq: reader.uint(), target: readName(reader), updates: readUpdates(reader) };
    case 'ack':
    case 'nack':
      return { kind, seq: reader.uint(), updates: readUpdates(reader) };
    case 'sync':
    case 'synced':
    case 'news':
      return { kind, updates: readUpdates(reader) };
    default:
      throw new BytesError('unknown kind of membership message', 0);
  }
}

export function writeUpdate({ member, state, accuser, goneMs }: MemberUpdate, writer: ByteWriter): void {
  writer.text(member);
  writer.uint(state.epoch);
  writer.uint(state.sequence);
  writer.u8(RANKS.indexOf(state.rank));
  writer.text(accuser ?? '');
  writer.uint(Math.floor(goneMs ?? 0));
}

function readUpdates(reader: ByteReader): MemberUpdate[] {
  return Array.from({ length: reader.count() }, () => {
    const member = readName(reader);
    const epoch = reader.uint();
    // Leave room for the accused member to refute with a higher sequence number.
    const sequence = reader.uint(Number.MAX_SAFE_INTEGER - 1);
    const rank = RANKS[reader.u8()];
    if (rank === undefined) throw new BytesError('unknown member state', 0);
    const accuser = reader.text();
    const goneMs = reader.uint();
    const state = { epoch, sequence, rank };
    return { member, state, ...(accuser === '' ? {} : { accuser }), ...(goneMs === 0 ? {} : { goneMs }) };
  });
}

/** Reads a member's name, which must be a valid address. */
export function readName(reader: ByteReader): string {
  const name = reader.text(NAME_BYTES_MAX);
  if (findAddress(name) === undefined) throw new BytesError('a member name is not an address', 0);
  return name;
}

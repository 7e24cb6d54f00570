/**
 * A membership datagram holds a version, the cluster id, the sender and one message. Updates that do not fit are split
 * across datagrams, which is safe because gossip tolerates reordering and loss.
 */
import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import type { SwimMessage } from '@quorate/patterns/detection';
import { readMessage, readName, writeKind, writeUpdate } from './swim-codec.ts';

const VERSION = 1;
const NEWS: SwimMessage = { kind: 'news', updates: [] };
/** Space reserved for the number of updates. */
const COUNT_BYTES = 3;

export interface PacketContext {
  /** Keeps clusters apart if their members reach each other's addresses. */
  readonly clusterId: number;
  /** The bytes that sealing and replay protection add to a packet. */
  readonly overheadBytes: number;
}

export interface Received {
  readonly from: string;
  readonly message: SwimMessage;
}

/** The largest datagram sent. It fits IPv6's minimum MTU of 1,280 bytes, because fragments are often dropped. */
const PACKET_MAX_BYTES = 1200;

/** Encodes a message as datagrams. The last has the message's kind; any earlier ones carry only updates. */
export function packetsOf(from: string, message: SwimMessage, context: PacketContext): Uint8Array[] {
  const bare = headOf(from, message, context);
  const roomBytes = PACKET_MAX_BYTES - context.overheadBytes - bare.length - COUNT_BYTES;
  const packets: Uint8Array[] = [];
  const writer = new ByteWriter(roomBytes);
  let count = 0;
  for (const update of message.updates) {
    const before = writer.length;
    writeUpdate(update, writer);
    if (writer.length > roomBytes) {
      const updates = writer.lend();
      packets.push(joined(headOf(from, NEWS, context), count, updates.subarray(0, before)));
      writer.raw(updates.slice(before));
      count = 0;
    }
    count += 1;
  }
  packets.push(joined(bare, count, writer.lend()));
  return packets;
}

/**
 * Returns `undefined` for an empty packet, another version or another cluster. Throws `BytesError` if it is malformed.
 */
export function readPacket(packet: Uint8Array, { clusterId }: PacketContext): Received | undefined {
  if (packet.length === 0) return undefined;
  const reader = new ByteReader(packet);
  if (reader.u8() !== VERSION || reader.uint() !== clusterId) return undefined;
  const from = readName(reader);
  const message = readMessage(reader);
  reader.expectEnd();
  return { from, message };
}

/** Encodes everything before the updates. */
function headOf(from: string, message: SwimMessage, { clusterId }: PacketContext): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(VERSION);
  writer.uint(clusterId);
  writer.text(from);
  writeKind(message, writer);
  return writer.take();
}

function joined(head: Uint8Array, count: number, updates: Uint8Array): Uint8Array {
  const writer = new ByteWriter(head.length + COUNT_BYTES + updates.length);
  writer.raw(head);
  writer.uint(count);
  writer.raw(updates);
  return writer.take();
}

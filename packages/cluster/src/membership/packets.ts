/**
 * Membership's datagrams: version, cluster, sender, one message. What does not fit into one goes in several: news needs no order, and what is lost of it comes again.
 */
import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import type { SwimMessage } from '@quorate/patterns/detection';
import { readMessage, readName, writeKind, writeUpdate } from './swim-codec.ts';

const VERSION = 1;
const NEWS: SwimMessage = { kind: 'news', updates: [] };
/** For the number of updates, which is written before them. */
const COUNT_BYTES = 3;

export interface PacketContext {
  /** Keeps clusters apart whose members come by each other's addresses. */
  readonly clusterId: number;
  /** By how much a packet grows until it leaves. */
  readonly overheadBytes: number;
}

export interface Received {
  readonly from: string;
  readonly message: SwimMessage;
}

/** Whole within an MTU of 1,280, the least of IPv6 and that of many tunnels: fragments are often dropped. */
const PACKET_MAX_BYTES = 1200;

/** The datagrams of one message. The last one has its kind; those before it are news. */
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

/** Undefined for what another cluster, or nobody, has sent. Throws `BytesError` for what no member has written. */
export function readPacket(packet: Uint8Array, { clusterId }: PacketContext): Received | undefined {
  if (packet.length === 0) return undefined;
  const reader = new ByteReader(packet);
  if (reader.u8() !== VERSION || reader.uint() !== clusterId) return undefined;
  const from = readName(reader);
  const message = readMessage(reader);
  reader.expectEnd();
  return { from, message };
}

/** All but the updates. */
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

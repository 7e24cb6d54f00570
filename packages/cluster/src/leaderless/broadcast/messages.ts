/**
 * The messages of the broadcast protocol. `run` identifies one run of a publisher, and `number` one of its messages.
 */
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { PlumtreeMessage } from '@quorate/patterns/gossip';

export type BroadcastMessage =
  /** The first message on a connection: the sender supports trees, and has published this many messages. */
  | { readonly kind: 'hello'; readonly run: number; readonly number: number }
  /** A cumulative acknowledgement to the publisher. */
  | { readonly kind: 'has'; readonly run: number; readonly number: number }
  /** The sender has chosen the receiver as a neighbour, or has dropped it. */
  | { readonly kind: 'link' | 'unlink' }
  | { readonly kind: 'tree'; readonly run: number; readonly message: PlumtreeMessage<Uint8Array> };

/** The message types, by their number on the wire. Numbers are never reused. */
const KINDS = ['hello', 'has', 'link', 'unlink', 'gossip', 'ihave', 'graft', 'prune'] as const;

/** Encodes a message in several parts, so that the body is not copied for each recipient. */
export function encodeParts(received: BroadcastMessage): Uint8Array[] {
  const writer = new ByteWriter(32);
  writer.u8(KINDS.indexOf(received.kind === 'tree' ? received.message.kind : received.kind));
  if ('run' in received) writer.uint(received.run);
  if ('number' in received) writer.uint(received.number);
  if (received.kind !== 'tree' || received.message.kind === 'prune') return [writer.take()];
  writer.uint(Number(received.message.id));
  writer.uint(received.message.round);
  return received.message.kind === 'gossip' ? [writer.take(), received.message.body] : [writer.take()];
}

/** Returns undefined for a message that is invalid or comes from a later release. */
export function broadcastMessageIn(payload: Uint8Array): BroadcastMessage | undefined {
  try {
    return read(new ByteReader(payload));
  } catch (error) {
    if (!(error instanceof BytesError)) throw error;
    return undefined;
  }
}

function read(reader: ByteReader): BroadcastMessage | undefined {
  const kind = KINDS[reader.u8()];
  if (kind === undefined) return undefined;
  if (kind === 'link' || kind === 'unlink') return { kind };
  const run = reader.uint();
  if (kind === 'prune') return { kind: 'tree', run, message: { kind } };
  if (kind === 'hello' || kind === 'has') return { kind, run, number: reader.uint() };
  const about = { id: String(reader.uint()), round: reader.uint() };
  // Copy the body. It is retained, and would otherwise keep the whole receive buffer alive.
  const message = kind === 'gossip' ? { kind, ...about, body: new Uint8Array(reader.rest()) } : { kind, ...about };
  return { kind: 'tree', run, message };
}

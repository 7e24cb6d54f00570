/** What processes say to each other about the trees. A `run` names one run of a publisher, a `number` one of its publications. */
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { PlumtreeMessage } from '@quorate/patterns/gossip';

export type Said =
  /** The first on a connection: the sender takes part, and has published so many. */
  | { readonly kind: 'hello'; readonly run: number; readonly number: number }
  /** To the publisher: all up to this one are here. */
  | { readonly kind: 'has'; readonly run: number; readonly number: number }
  /** The sender has chosen the receiver as a neighbour, or does so no longer. */
  | { readonly kind: 'link' | 'unlink' }
  | { readonly kind: 'tree'; readonly run: number; readonly message: PlumtreeMessage<Uint8Array> };

/** By their number on the wire. A number is never reused. */
const KINDS = ['hello', 'has', 'link', 'unlink', 'gossip', 'ihave', 'graft', 'prune'] as const;

/** In pieces: a body is not copied for each who gets it. */
export function piecesOf(said: Said): Uint8Array[] {
  const writer = new ByteWriter(32);
  writer.u8(KINDS.indexOf(said.kind === 'tree' ? said.message.kind : said.kind));
  if ('run' in said) writer.uint(said.run);
  if ('number' in said) writer.uint(said.number);
  if (said.kind !== 'tree' || said.message.kind === 'prune') return [writer.take()];
  writer.uint(Number(said.message.id));
  writer.uint(said.message.round);
  return said.message.kind === 'gossip' ? [writer.take(), said.message.body] : [writer.take()];
}

/** Undefined for what cannot be read, or is of a later release. */
export function saidIn(payload: Uint8Array): Said | undefined {
  try {
    return read(new ByteReader(payload));
  } catch (error) {
    if (!(error instanceof BytesError)) throw error;
    return undefined;
  }
}

function read(reader: ByteReader): Said | undefined {
  const kind = KINDS[reader.u8()];
  if (kind === undefined) return undefined;
  if (kind === 'link' || kind === 'unlink') return { kind };
  const run = reader.uint();
  if (kind === 'prune') return { kind: 'tree', run, message: { kind } };
  if (kind === 'hello' || kind === 'has') return { kind, run, number: reader.uint() };
  const about = { id: String(reader.uint()), round: reader.uint() };
  // A copy: it is kept, and is not to keep all that came with it.
  const message = kind === 'gossip' ? { kind, ...about, body: new Uint8Array(reader.rest()) } : { kind, ...about };
  return { kind: 'tree', run, message };
}

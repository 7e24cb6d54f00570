/**
 * Serialises messages as JSON. Packets can contain binary data anywhere, so binary values are encoded as strings that
 * start with a NUL character and a type tag. Ordinary strings that start with NUL are escaped with their own tag.
 */
import { type ClusterMessage, type ClusterResponse, MessageType } from 'socket.io-adapter';
import type { Sequenced } from './response-order.ts';
import { emitWarning } from './warnings.ts';

const ZERO = '\0';
const BYTES = `${ZERO}b`;
const TEXT = `${ZERO}t`;
const DATE = `${ZERO}d`;
const NUMBER = `${ZERO}n`;
/** The NUL character as it appears in JSON. */
const WRITTEN_ZERO = '\\u0000';

/**
 * Serialises a message. With `for-clients`, dates and non-finite numbers are preserved, so that the receiving server's
 * parser (which may be msgpack) decides how to encode them.
 */
export function toText(message: object, reader: 'for-clients' | 'for-servers' = 'for-servers'): string {
  const copies = new Map<object, object>();
  return JSON.stringify(message, function (this: Record<string, unknown>, name, value: unknown) {
    // The original value, before `toJSON` was applied.
    const given = this[name];
    const bytes = bytesOf(given) ?? bytesOf(value);
    if (bytes !== undefined) return BYTES + bytes.toString('base64');
    if (reader === 'for-clients') {
      // Leave the date alone if the application has overridden `toJSON`.
      if (given instanceof Date && !Number.isNaN(given.getTime()) && value === given.toISOString()) return DATE + value;
      if (typeof value === 'number' && !Number.isFinite(value)) return NUMBER + value;
    }
    if (typeof value === 'object' && value !== null) return withoutBuffers(value, copies);
    return typeof value === 'string' && value.startsWith(ZERO) ? TEXT + value : value;
  });
}

/**
 * Replaces the Buffers in `holder` with plain Uint8Arrays. `Buffer.toJSON` runs before any replacer and would build an
 * array with a number per byte. `copies` keeps one copy per object, so that cycles are still detected.
 */
function withoutBuffers(holder: object, copies: Map<object, object>): object {
  if (!Object.values(holder).some((part) => Buffer.isBuffer(part))) return holder;
  const plain = (part: unknown): unknown =>
    Buffer.isBuffer(part) ? new Uint8Array(part.buffer, part.byteOffset, part.length) : part;
  const copy = (): object =>
    Array.isArray(holder)
      ? Array.from(holder, plain)
      : Object.fromEntries(Object.entries(holder).map(([name, part]) => [name, plain(part)]));
  return copies.getOrInsertComputed(holder, copy);
}

/** Like `toText`, for the reader that the type of the message implies. Warns on failure. */
export function textOf(message: (ClusterMessage | ClusterResponse) & Sequenced): string {
  try {
    const isOfClients = message.type === MessageType.BROADCAST || message.type === MessageType.BROADCAST_ACK;
    return toText(message, isOfClients ? 'for-clients' : 'for-servers');
  } catch (error) {
    emitWarning('Cannot serialise a message or socket.data for the other Socket.IO servers', error);
    throw error;
  }
}

export function fromText(text: string): unknown {
  if (!text.includes(WRITTEN_ZERO)) return JSON.parse(text);
  return JSON.parse(text, (_name, value: unknown) => {
    if (typeof value !== 'string' || !value.startsWith(ZERO)) return value;
    const rest = value.slice(BYTES.length);
    if (value.startsWith(DATE)) return new Date(rest);
    if (value.startsWith(NUMBER)) return Number(rest);
    return value.startsWith(BYTES) ? Buffer.from(rest, 'base64') : rest;
  });
}

function bytesOf(value: unknown): Buffer | undefined {
  if (value instanceof ArrayBuffer) return Buffer.from(value);
  return ArrayBuffer.isView(value) ? Buffer.from(value.buffer, value.byteOffset, value.byteLength) : undefined;
}

/** Replies, and their encoding in RESP2 and RESP3. */
import { ByteWriter, binaryFromBytes, bytesFromBinary, reasonOf } from '@quorate/patterns/base';
import { formatNumber } from './format-number.ts';

const encoder = new TextEncoder();

/** A simple string such as `OK`, with one character per byte. */
export class Status {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

/** An error reply. The message starts with an upper-case code, and has one character per byte. */
export class ErrorReply extends Error {
  override readonly name = 'Refusal';
}

/** Returns an error's message without the etcd prefix, which means nothing to a Redis client. */
export function errorText(error: unknown): string {
  const bytes = encoder.encode(reasonOf(error).replace(/^(etcdserver: (mvcc: )?|range: )/, ''));
  return binaryFromBytes(bytes, 0, bytes.length);
}

export const toErrorReply = (error: unknown): ErrorReply =>
  error instanceof ErrorReply ? error : new ErrorReply(`ERR ${errorText(error)}`);

/** The null array, which RESP2 distinguishes from the null string. */
export const NULL_ARRAY: unique symbol = Symbol('null array');

/** A floating-point number. RESP2 sends it as a string. */
export class Double {
  readonly value: number;
  constructor(value: number) {
    this.value = value;
  }
}

/** An out-of-band message, such as a pub/sub message. RESP2 sends it as an array. */
export class Push {
  readonly items: readonly Reply[];
  constructor(items: readonly Reply[]) {
    this.items = items;
  }
}

/**
 * A `number` is an integer, and a `string` is a bulk string with one character per byte. RESP2 sends maps and sets as
 * flat arrays.
 */
export type Reply =
  | Status
  | ErrorReply
  | Push
  | Double
  | Uint8Array
  | string
  | number
  | boolean
  | null
  | typeof NULL_ARRAY
  | readonly Reply[]
  | ReadonlyMap<string, Reply>
  | ReadonlySet<string>;

export const OK: Status = new Status('OK');

const OK_BYTES: Uint8Array = bytesFromBinary('+OK\r\n');
const SHORT_BYTES_MAX = 1024;
const BYTES_MAX = 256 * 1024 * 1024;

/** Estimates the encoded size of a reply. */
export function estimateReplyBytes(reply: unknown): number {
  let bytes = 8;
  if (typeof reply === 'string' || reply instanceof Uint8Array) return bytes + reply.length;
  if (Symbol.iterator in Object(reply))
    for (const part of reply as Iterable<unknown>) bytes += estimateReplyBytes(part);
  return bytes;
}

/** Throws if the reply exceeds the size limit. */
export function encodeReply(reply: Reply, version: 2 | 3): Uint8Array {
  if (reply === OK) return OK_BYTES;
  if (reply instanceof Uint8Array && reply.length <= SHORT_BYTES_MAX) return shortBulk(reply);
  const writer = new ByteWriter(64);
  write(reply, version, writer);
  return writer.take();
}

/** A fast path for the most common reply, which avoids allocating a writer. */
function shortBulk(bytes: Uint8Array): Uint8Array {
  const head = `$${bytes.length}\r\n`;
  const encoded = new Uint8Array(head.length + bytes.length + CRLF.length);
  for (let at = 0; at < head.length; at++) encoded[at] = head.charCodeAt(at);
  encoded.set(bytes, head.length);
  encoded.set(CRLF, head.length + bytes.length);
  return encoded;
}

function write(reply: Reply, version: 2 | 3, writer: ByteWriter): void {
  if (reply === null) return line(writer, version === 3 ? '_' : '$-1');
  if (reply === NULL_ARRAY) return line(writer, version === 3 ? '_' : '*-1');
  if (typeof reply === 'number') return line(writer, `:${reply}`);
  if (reply instanceof Double) {
    const text = formatNumber(reply.value);
    return version === 3 ? line(writer, `,${text}`) : bulk(writer, bytesFromBinary(text));
  }
  if (typeof reply === 'boolean') return line(writer, version === 3 ? `#${reply ? 't' : 'f'}` : `:${reply ? 1 : 0}`);
  if (typeof reply === 'string') return bulk(writer, bytesFromBinary(reply));
  if (reply instanceof Uint8Array) return bulk(writer, reply);
  if (reply instanceof Status) return line(writer, `+${oneLine(reply.text)}`);
  if (reply instanceof ErrorReply) return line(writer, `-${oneLine(reply.message)}`);
  if (reply instanceof Push) return list(version === 3 ? '>' : '*', reply.items, version, writer);
  if (reply instanceof Set) return list(version === 3 ? '~' : '*', [...reply], version, writer);
  if (reply instanceof Map) {
    line(writer, version === 3 ? `%${reply.size}` : `*${reply.size * 2}`);
    for (const [name, value] of reply) {
      write(name, version, writer);
      write(value, version, writer);
    }
    return;
  }
  list('*', reply as readonly Reply[], version, writer);
}

function list(marker: string, items: readonly Reply[], version: 2 | 3, writer: ByteWriter): void {
  line(writer, `${marker}${items.length}`);
  for (const item of items) write(item, version, writer);
}

function bulk(writer: ByteWriter, bytes: Uint8Array): void {
  if (writer.length + bytes.length > BYTES_MAX)
    throw new ErrorReply('ERR the reply exceeds 256 MB: request a part of the data');
  line(writer, `$${bytes.length}`);
  writer.raw(bytes);
  writer.raw(CRLF);
}

const CRLF = Uint8Array.of(13, 10);

/** A line break would make the client read the rest as the next reply. */
const oneLine = (text: string): string => text.replace(/[\r\n]/g, ' ');

function line(writer: ByteWriter, text: string): void {
  writer.raw(bytesFromBinary(text));
  writer.raw(CRLF);
}

/** Tests for a `then` method, because `instanceof` fails if the application has replaced the global `Promise`. */
export const isPending = <T>(reply: T): reply is Extract<T, Promise<unknown>> =>
  typeof (reply as Partial<Promise<unknown>> | null | undefined)?.then === 'function';

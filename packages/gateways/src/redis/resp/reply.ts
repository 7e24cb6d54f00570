/** The values that commands return. `encoder.ts` turns them into bytes. */
import { binaryFromBytes, reasonOf } from '@quorate/patterns/base';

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
  override readonly name = 'ErrorReply';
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

/** A complete reply that is already encoded. It cannot be an element of another reply. */
export class Encoded {
  readonly chunks: readonly Uint8Array[];
  constructor(chunks: readonly Uint8Array[]) {
    this.chunks = chunks;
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
  | Encoded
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

/** Estimates the encoded size of a reply. */
export function estimateReplyBytes(reply: unknown): number {
  let bytes = 8;
  if (typeof reply === 'string' || reply instanceof Uint8Array) return bytes + reply.length;
  if (Symbol.iterator in Object(reply))
    for (const part of reply as Iterable<unknown>) bytes += estimateReplyBytes(part);
  return bytes;
}

/** Tests for a `then` method, because `instanceof` fails if the application has replaced the global `Promise`. */
export const isPending = <T>(reply: T): reply is Extract<T, Promise<unknown>> =>
  typeof (reply as Partial<Promise<unknown>> | null | undefined)?.then === 'function';

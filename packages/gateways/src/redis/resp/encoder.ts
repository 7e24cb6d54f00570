/** Encodes replies in RESP2 and RESP3. */
import type { Steps } from '../work/steps.ts';
import { formatNumber } from './format-number.ts';
import { Double, Encoded, ErrorReply, NULL_ARRAY, OK, Push, type Reply, Status } from './reply.ts';

const REPLY_BYTES_MAX = 256 * 1024 * 1024;
/** Longer strings are sent from where they are stored, without a copy. */
const COPIED_BYTES_MAX = 1024;
const BUFFER_BYTES_MIN = 64;
const BUFFER_BYTES_MAX = 64 * 1024;
/** Up to this length, a loop is faster than a call into `Buffer`. */
const SHORT_TEXT_LENGTH = 32;
const ELEMENTS_PER_SLICE = 20_000;
const BYTES_PER_SLICE = 8 * 1024 * 1024;
const OK_CHUNKS: readonly Uint8Array[] = [Buffer.from('+OK\r\n')];
const NO_BUFFER: Buffer = Buffer.alloc(0);
const DOLLAR = 0x24;
const CR = 13;
const LF = 10;

type Aggregate = Push | readonly Reply[] | ReadonlyMap<string, Reply> | ReadonlySet<string>;

/** Returns the bytes of a reply as chunks. Throws `ErrorReply` if it exceeds the size limit. */
export function encodeReply(reply: Reply, version: 2 | 3): readonly Uint8Array[] {
  if (reply === OK) return OK_CHUNKS;
  if (reply instanceof Uint8Array && reply.length <= COPIED_BYTES_MAX) return [encodeShortString(reply)];
  if (reply instanceof Encoded) return reply.chunks;
  const encoder = new Encoder(version);
  encoder.write(reply);
  return encoder.finish();
}

/** A fast path for the most common reply. */
function encodeShortString(value: Uint8Array): Uint8Array {
  const digits = String(value.length);
  const buffer = Buffer.allocUnsafe(digits.length + value.length + 5);
  let at = 0;
  buffer[at++] = DOLLAR;
  for (let index = 0; index < digits.length; index++) buffer[at++] = digits.charCodeAt(index);
  buffer[at++] = CR;
  buffer[at++] = LF;
  buffer.set(value, at);
  buffer[buffer.length - 2] = CR;
  buffer[buffer.length - 1] = LF;
  return buffer;
}

/** Encodes a long array, set or map in slices. Other replies are returned unchanged. */
export function* encodeInSlices(reply: Reply, version: 2 | 3): Steps<Reply> {
  if (!(Array.isArray(reply) || reply instanceof Set || reply instanceof Map)) return reply;
  const encoder = new Encoder(version);
  let [count, sliceStart] = [0, 0];
  for (const element of encoder.open(reply)) {
    encoder.write(element);
    if (++count % ELEMENTS_PER_SLICE !== 0 && encoder.bytes - sliceStart < BYTES_PER_SLICE) continue;
    sliceStart = encoder.bytes;
    yield;
  }
  return new Encoded(encoder.finish());
}

class Encoder {
  /** The size of everything written so far. */
  bytes = 0;
  readonly #isResp3: boolean;
  readonly #chunks: Uint8Array[] = [];
  #buffer: Buffer = NO_BUFFER;
  /** The part of `#buffer` that is written but not yet in `#chunks`. */
  #start = 0;
  #end = 0;

  constructor(version: 2 | 3) {
    this.#isResp3 = version === 3;
  }

  write(reply: Reply): void {
    if (reply instanceof Uint8Array || typeof reply === 'string') return this.#bulk(reply);
    if (typeof reply === 'number') return this.#line(`:${integerText(reply)}`);
    if (reply === null) return this.#line(this.#isResp3 ? '_' : '$-1');
    if (reply === NULL_ARRAY) return this.#line(this.#isResp3 ? '_' : '*-1');
    if (typeof reply === 'boolean') return this.#line(this.#isResp3 ? `#${reply ? 't' : 'f'}` : `:${Number(reply)}`);
    if (reply instanceof Double) {
      const text = formatNumber(reply.value);
      return this.#isResp3 ? this.#line(`,${text}`) : this.#bulk(text);
    }
    if (reply instanceof Status) return this.#line(`+${oneLine(reply.text)}`);
    if (reply instanceof ErrorReply) return this.#line(`-${oneLine(reply.message)}`);
    for (const element of this.open(reply as Aggregate)) this.write(element);
  }

  /** Writes the header of an aggregate, and returns the elements that must follow it. */
  open(reply: Aggregate): Iterable<Reply> {
    if (reply instanceof Map) {
      this.#line(this.#isResp3 ? `%${reply.size}` : `*${reply.size * 2}`);
      return flatten(reply);
    }
    if (reply instanceof Set) {
      this.#line(`${this.#isResp3 ? '~' : '*'}${reply.size}`);
      return reply;
    }
    const items = reply instanceof Push ? reply.items : (reply as readonly Reply[]);
    this.#line(`${this.#isResp3 && reply instanceof Push ? '>' : '*'}${items.length}`);
    return items;
  }

  finish(): readonly Uint8Array[] {
    this.#seal();
    return this.#chunks;
  }

  #bulk(value: Uint8Array | string): void {
    if (this.bytes + value.length > REPLY_BYTES_MAX)
      throw new ErrorReply('ERR the reply exceeds 256 MB: request a part of the data');
    const header = `$${value.length}`;
    const isCopied = typeof value === 'string' || value.length <= COPIED_BYTES_MAX;
    this.#reserve(header.length + 4 + (isCopied ? value.length : 0));
    this.#line(header);
    if (typeof value === 'string') return this.#line(value);
    if (isCopied) {
      this.#buffer.set(value, this.#end);
      this.#end += value.length;
    } else {
      this.#seal();
      this.#chunks.push(value);
    }
    this.bytes += value.length;
    this.#line('');
  }

  #line(text: string): void {
    this.#reserve(text.length + 2);
    const buffer = this.#buffer;
    let at = this.#end;
    if (text.length > SHORT_TEXT_LENGTH) at += buffer.write(text, at, 'latin1');
    else for (let index = 0; index < text.length; index++) buffer[at++] = text.charCodeAt(index);
    buffer[at++] = CR;
    buffer[at++] = LF;
    this.#end = at;
    this.bytes += text.length + 2;
  }

  #reserve(bytes: number): void {
    if (this.#end + bytes <= this.#buffer.length) return;
    this.#seal();
    // Most replies need one allocation of exactly their size. Longer ones grow geometrically.
    const growth = this.bytes === 0 ? 0 : Math.min(BUFFER_BYTES_MAX, Math.max(BUFFER_BYTES_MIN, this.bytes));
    this.#buffer = Buffer.allocUnsafe(Math.max(bytes, growth));
    this.#start = 0;
    this.#end = 0;
  }

  #seal(): void {
    if (this.#end === this.#start) return;
    const isWhole = this.#end - this.#start === this.#buffer.length;
    this.#chunks.push(isWhole ? this.#buffer : this.#buffer.subarray(this.#start, this.#end));
    this.#start = this.#end;
  }
}

function* flatten(map: ReadonlyMap<string, Reply>): Generator<Reply> {
  for (const entry of map) yield* entry;
}

/** Beyond 2^53, JavaScript prints zeros in place of the last digits. Only scripts return such numbers. */
const integerText = (value: number): string =>
  Math.abs(value) > Number.MAX_SAFE_INTEGER ? BigInt(value).toString() : String(value);

/** A line break would make the client read the rest as the next reply. */
const oneLine = (text: string): string => text.replace(/[\r\n]/g, ' ');

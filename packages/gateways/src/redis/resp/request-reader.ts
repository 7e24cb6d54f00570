/** An incremental parser for commands: RESP arrays of bulk strings, and inline commands. */
import { splitInlineCommand } from './inline-command.ts';

/** The same limit as in Redis. */
const ARGUMENTS_MAX = 1024 * 1024;
/** The approximate memory overhead of an argument. */
export const ARGUMENT_BYTES: number = 64;
const LINE_BYTES_MAX = 64 * 1024;
const CR = 13;
const LF = 10;
const ARRAY = 0x2a;
const BULK = 0x24;
const ZERO = 0x30;
const SHORT_DIGITS = 7;

/** Malformed input. The connection must be closed. */
export class ProtocolError extends Error {
  override readonly name = 'ProtocolError';
}

export class RequestReader {
  readonly #bytesMax: () => number;
  readonly #mustWait: () => boolean;
  #isHalted = false;
  #input: Uint8Array = new Uint8Array(0);
  /** The buffer and offset of `#input`, whose getters are slow. */
  #memory: ArrayBufferLike = this.#input.buffer;
  #memoryOffset = 0;
  /** The read offset in `#input`. */
  #at = 0;
  /** Chunks that arrived while an argument was incomplete. */
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  /** The number of unread bytes needed before parsing can continue. */
  #needed = 0;
  /** The number of arguments that the current command still lacks. */
  #missing = 0;
  #arguments: Uint8Array[] = [];
  #argumentBytes = 0;

  /**
   * `bytesMax` returns the current size limit of a command. `mustWait` returns true while the limit for the next
   * command is unknown.
   */
  constructor(bytesMax: () => number, mustWait: () => boolean = () => false) {
    this.#bytesMax = bytesMax;
    this.#mustWait = mustWait;
  }

  /** Whether parsing stopped for `mustWait`. The next `push` resumes it, even with an empty chunk. */
  get isHalted(): boolean {
    return this.#isHalted;
  }

  /** The memory held for an incomplete command. */
  get inputBytes(): number {
    return (
      this.#argumentBytes + this.#arguments.length * ARGUMENT_BYTES + this.#input.length - this.#at + this.#waitingBytes
    );
  }

  /**
   * Appends the completed commands to `commands`. If it throws `ProtocolError`, the commands before the error have been
   * appended.
   */
  push(chunk: Uint8Array, commands: Uint8Array[][] = []): Uint8Array[][] {
    this.#waiting.push(chunk);
    this.#waitingBytes += chunk.length;
    if (this.#input.length - this.#at + this.#waitingBytes < this.#needed) return commands;
    const isAlone = this.#at === this.#input.length && this.#waiting.length === 1;
    this.#input = isAlone ? chunk : joined([this.#input.subarray(this.#at), ...this.#waiting]);
    this.#memory = this.#input.buffer;
    this.#memoryOffset = this.#input.byteOffset;
    this.#at = 0;
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#needed = 0;
    for (let command = this.#next(); command !== undefined; command = this.#next())
      if (command.length > 0) commands.push(command);
    return commands;
  }

  /** Returns undefined if the command is incomplete. */
  #next(): Uint8Array[] | undefined {
    if (this.#missing === 0) {
      if (this.#at === this.#input.length) return undefined;
      this.#isHalted = this.#mustWait();
      if (this.#isHalted) return undefined;
      if (this.#input[this.#at] !== ARRAY) {
        const line = this.#line();
        const words = line && splitInlineCommand(line);
        if (line !== undefined && words === undefined) throw new ProtocolError('unbalanced quotes in request');
        return words;
      }
      const count =
        this.#shortNumber(ARRAY, ARGUMENTS_MAX) ?? this.#number(ARRAY, ARGUMENTS_MAX, 'invalid multibulk length');
      if (count === undefined) return undefined;
      this.#checkCount(count);
      this.#missing = Math.max(0, count);
    }
    while (this.#missing > 0) {
      const argument = this.#argument();
      if (argument === undefined) return undefined;
      this.#arguments.push(argument);
      this.#argumentBytes += argument.length;
      this.#missing -= 1;
      // Other clients may have used up the shared budget since the count was checked.
      if (this.#missing > 0) this.#checkCount(this.#arguments.length);
    }
    const command = this.#arguments;
    this.#arguments = [];
    this.#argumentBytes = 0;
    return command;
  }

  #checkCount(count: number): void {
    const max = Math.floor(this.#bytesMax() / ARGUMENT_BYTES);
    if (count > max) throw new ProtocolError(`the command exceeds ${max} arguments`);
  }

  #argument(): Uint8Array | undefined {
    const start = this.#at;
    const bytesMax = this.#bytesMax();
    const max = bytesMax - this.#argumentBytes;
    // Try the fast path first, to avoid building the message.
    const length = this.#shortNumber(BULK, max) ?? this.#number(BULK, max, `the command exceeds ${bytesMax} bytes`);
    if (length === undefined) return undefined;
    if (length < 0) throw new ProtocolError('invalid bulk length');
    const end = this.#at + length + 2;
    if (end > this.#input.length) {
      this.#needed = end - start;
      this.#at = start;
      return undefined;
    }
    // `Buffer.prototype.subarray` is several times slower.
    const argument = new Uint8Array(this.#memory, this.#memoryOffset + this.#at, length);
    this.#at = end;
    return argument;
  }

  #number(marker: number, max: number, message: string): number | undefined {
    const line = this.#line();
    if (line === undefined) return undefined;
    if (line[0] !== marker) {
      const found = String.fromCharCode(line[0] ?? 32);
      throw new ProtocolError(`expected '${String.fromCharCode(marker)}', got '${found}'`);
    }
    const text = String.fromCharCode(...line.subarray(1, 24));
    const number = Number(text);
    if (!/^-?\d+$/.test(text)) throw new ProtocolError(marker === BULK ? 'invalid bulk length' : message);
    if (number > max) throw new ProtocolError(message);
    return number;
  }

  /** A fast path for a few digits followed by CRLF. For anything else, it consumes nothing and returns undefined. */
  #shortNumber(marker: number, max: number): number | undefined {
    const input = this.#input;
    if (input[this.#at] !== marker) return undefined;
    let number = 0;
    let at = this.#at + 1;
    for (; at < this.#at + SHORT_DIGITS + 1; at++) {
      const digit = input[at]! - ZERO;
      if (!(digit >= 0 && digit <= 9)) break;
      number = number * 10 + digit;
    }
    if (at === this.#at + 1 || number > max || input[at] !== CR || input[at + 1] !== LF) return undefined;
    this.#at = at + 2;
    return number;
  }

  #line(): Uint8Array | undefined {
    const end = this.#input.indexOf(LF, this.#at);
    if (end < 0) {
      if (this.#input.length - this.#at > LINE_BYTES_MAX) throw new ProtocolError('too big inline request');
      return undefined;
    }
    const line = this.#input.subarray(this.#at, this.#input[end - 1] === CR ? end - 1 : end);
    this.#at = end + 1;
    return line;
  }
}

function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const some = chunks.filter(({ length }) => length > 0);
  if (some.length === 1) return some[0]!;
  const all = new Uint8Array(some.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const chunk of some) {
    all.set(chunk, at);
    at += chunk.length;
  }
  return all;
}

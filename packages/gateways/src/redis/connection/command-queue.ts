import { ARGUMENT_BYTES, type RequestReader } from '../resp/request-reader.ts';
import { QUEUED_BYTES_MAX, QUEUED_MAX } from './limits.ts';

/** The commands of one connection that have been parsed but have not run yet. */
export class CommandQueue {
  readonly #reader: RequestReader;
  #commands: Uint8Array[][] = [];
  #head = 0;
  #queuedBytes = 0;

  constructor(reader: RequestReader) {
    this.#reader = reader;
  }

  get length(): number {
    return this.#commands.length - this.#head;
  }

  /** The memory held by queued commands and by an incomplete one. */
  get bytes(): number {
    return this.#queuedBytes + this.#reader.inputBytes;
  }

  /** Whether parsing has stopped until an earlier command finishes. Feed an empty chunk to resume it. */
  get isHalted(): boolean {
    return this.#reader.isHalted;
  }

  get isFull(): boolean {
    return this.length > QUEUED_MAX || this.#queuedBytes > QUEUED_BYTES_MAX;
  }

  /** Parses a chunk. If it throws `ProtocolError`, the commands before the error are queued. */
  feed(chunk: Uint8Array): void {
    // A busy queue may never become empty, so finished commands are also released here.
    if (this.#head > 0) this.#commands.splice(0, this.#head);
    this.#head = 0;
    const firstNew = this.#commands.length;
    try {
      this.#reader.push(chunk, this.#commands);
    } finally {
      for (let at = firstNew; at < this.#commands.length; at++) this.#queuedBytes += sizeOf(this.#commands[at]!);
    }
  }

  /** Returns the next command: its name followed by its arguments. */
  peek(): readonly Uint8Array[] | undefined {
    return this.#commands[this.#head];
  }

  shift(): void {
    this.#queuedBytes -= sizeOf(this.#commands[this.#head++]!);
    if (this.length > 0) return;
    this.#commands = [];
    this.#head = 0;
  }
}

function sizeOf(command: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const word of command) bytes += word.length + ARGUMENT_BYTES;
  return bytes;
}

/**
 * The binary encoding of CRDT states. It extends `ByteWriter` with two compressions: a name (usually an actor's) is
 * written once and then referred to by index, and a time is written as the difference from the previous one.
 */
import { assert, ByteReader, ByteWriter, expectWellFormed } from '../base/index.ts';
import { DotContext } from '../time/index.ts';

/** Up to this many names are searched linearly, because filling a `Map` costs more than encoding a typical delta. */
const FEW_NAMES = 8;

export class StateWriter extends ByteWriter {
  /** The name table. Only the first `#count` entries are valid. */
  readonly #names: string[] = [];
  #count = 0;
  /** Index by name, created once there are more than `FEW_NAMES`. */
  #numbers: Map<string, number> | undefined;
  /** The last time written. */
  #timeMs = 0;

  override text(text: string): void {
    expectWellFormed(text, 'a string in a CRDT state');
    super.text(text);
  }

  /** Writes a name's index. On first use, writes the next free index followed by the name. */
  name(name: string): void {
    const number = this.#find(name);
    this.uint(number < 0 ? this.#count : number);
    if (number >= 0) return;
    this.text(name);
    this.#names[this.#count++] = name;
    if (this.#numbers !== undefined) this.#numbers.set(name, this.#count - 1);
    else if (this.#count > FEW_NAMES)
      this.#numbers = new Map(this.#names.slice(0, this.#count).map((n, at) => [n, at]));
  }

  /** Returns the index of a name that was already written. */
  numberOf(name: string): number {
    const number = this.#find(name);
    assert(number >= 0, `the name ${name} must be written before its number`);
    return number;
  }

  /**
   * Writes a time as the difference from the previous one. `ms` must be an integer of at most half
   * `Number.MAX_SAFE_INTEGER`.
   */
  time(ms: number): void {
    const distance = ms - this.#timeMs;
    this.uint(distance < 0 ? -2 * distance - 1 : 2 * distance);
    this.#timeMs = ms;
  }

  /** Resets the name table and the time base. Call it before writing another state. */
  forget(): void {
    this.#count = 0;
    this.#timeMs = 0;
    this.#numbers = undefined;
  }

  #find(name: string): number {
    if (this.#numbers !== undefined) return this.#numbers.get(name) ?? -1;
    for (let at = 0; at < this.#count; at++) if (this.#names[at] === name) return at;
    return -1;
  }
}

export class StateReader extends ByteReader {
  readonly #names: string[] = [];
  #timeMs = 0;

  name(): string {
    const number = this.uint(this.#names.length);
    if (number === this.#names.length) this.#names.push(this.text());
    return this.#names[number]!;
  }

  /** Reads a time. The result is an integer, but may be negative if the input is corrupt. */
  time(): number {
    const distance = this.uint();
    this.#timeMs += distance % 2 === 0 ? distance / 2 : -(distance + 1) / 2;
    return this.#timeMs;
  }

  /** Returns the name at an index. Throws if that name has not been read yet. */
  nameOf(number: number): string {
    const name = this.#names[number];
    assert(name !== undefined, `name index ${number} does not refer to a name that was read earlier`);
    return name;
  }
}

export function writeContext(context: DotContext, writer: StateWriter): void {
  context.write(writer, (actor) => writer.name(actor));
}

export function readContext(reader: StateReader): DotContext {
  return DotContext.read(reader, () => reader.name());
}

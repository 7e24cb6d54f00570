import { combine, isValue, Part, partOf } from './fields.ts';
import type { HeaderList } from './header-list.ts';
import { ENTRY_OVERHEAD_BYTES, STATIC_FIELDS, TABLE_DEFAULT_BYTES } from './hpack-static.ts';
import { decodeHuffman } from './huffman.ts';
import { ConnectionError, ErrorCode } from './protocol.ts';

const STATIC: readonly string[] = STATIC_FIELDS.flat();
const STATIC_COUNT = STATIC_FIELDS.length;
/** The maximum decoded size of a header block. A few bytes of indexed fields can expand to a very large list. */
export const HEADER_LIST_MAX_BYTES: number = 64 * 1024;

const STATIC_PARTS: readonly number[] = STATIC_FIELDS.map(([name, value]) => partOf(name, value));

interface KnownBlock {
  readonly list: HeaderList;
  readonly form: number;
  readonly listBytes: number;
}

/** The HPACK decoder (RFC 7541). A connection has one, which must receive every header block in order. */
export class HpackDecoder {
  /** The dynamic table as alternating names and values, oldest first. Live entries start at `#first`. */
  #table: string[] = [];
  /** The `Part` bits of each dynamic entry. The entry at `#table[i]` has `#parts[i / 2]`. */
  #parts: number[] = [];
  #first = 0;
  #tableBytes = 0;
  #maxBytes = TABLE_DEFAULT_BYTES;

  /** The block being decoded: `#buffer` from `#pos` to `#end`. */
  #buffer: Buffer = Buffer.alloc(0);
  #pos = 0;
  #end = 0;
  #form = 0;
  #listBytes = 0;
  /** Caches the decoded form of blocks that contain only indexed fields. Cleared when the table changes. */
  readonly #known: Map<number, KnownBlock> = new Map();

  /** The combined `Part` bits of the fields in the last block. */
  get form(): number {
    return this.#form;
  }
  /** Whether the last block exceeded `HEADER_LIST_MAX_BYTES`, in which case the returned list was truncated. */
  get tooLarge(): boolean {
    return this.#listBytes > HEADER_LIST_MAX_BYTES;
  }

  /**
   * Decodes the block in `buffer` from `start` to `end`. A cached block returns the same array each time.
   *
   * @throws ConnectionError if the block is invalid. The connection must close, because the tables are then out of
   * sync.
   */
  decode(buffer: Buffer, start: number = 0, end: number = buffer.length): HeaderList {
    const key = keyOf(buffer, start, end);
    const known = key === 0 ? undefined : this.#known.get(key);
    if (known !== undefined) {
      this.#form = known.form;
      this.#listBytes = known.listBytes;
      return known.list;
    }
    this.#buffer = buffer;
    this.#pos = start;
    this.#end = end;
    const list = this.#decode();
    if (key !== 0 && this.#known.size < KNOWN_MAX) {
      this.#known.set(key, { list, form: this.#form, listBytes: this.#listBytes });
    }
    return list;
  }

  #decode(): HeaderList {
    const out: string[] = [];
    let listBytes = 0;
    this.#form = 0;
    while (this.#pos < this.#end) {
      const first = this.#buffer[this.#pos]!;
      const before = out.length;
      if (first & 0x80) this.#indexed(out);
      else if ((first & 0xe0) === 0x20) this.#resize(listBytes > 0);
      else this.#literal(first, out);
      if (out.length === before) continue;
      listBytes += out[before]!.length + out[before + 1]!.length + ENTRY_OVERHEAD_BYTES;
      // Drop the field but keep decoding, because later fields may still update the table.
      if (listBytes > HEADER_LIST_MAX_BYTES) out.length = before;
    }
    this.#listBytes = listBytes;
    return out;
  }

  #indexed(out: string[]): void {
    const at = this.#lookup(this.#integer(7));
    const table = at < 0 ? STATIC : this.#table;
    const index = at < 0 ? -at - 1 : at;
    out.push(table[index]!, table[index + 1]!);
    this.#take(at < 0 ? STATIC_PARTS[index >> 1]! : this.#parts[index >> 1]!);
  }

  #take(part: number): void {
    this.#form = part === Part.regular ? this.#form | part : combine(this.#form, part);
  }

  /** Locates field `index`. Returns its position in the dynamic table, or −position − 1 for the static table. */
  #lookup(index: number): number {
    if (index === 0) throw new ConnectionError(ErrorCode.compression, 'header field index 0 is not valid');
    if (index <= STATIC_COUNT) return -(2 * (index - 1)) - 1;
    const at = this.#table.length - 2 * (index - STATIC_COUNT);
    if (at < this.#first) {
      throw new ConnectionError(ErrorCode.compression, `header field index ${index} is beyond the table`);
    }
    return at;
  }

  #literal(first: number, out: string[]): void {
    const indexing = (first & 0xc0) === 0x40;
    const index = this.#integer(indexing ? 6 : 4);
    let name: string;
    let like = 0;
    if (index === 0) {
      name = this.#string();
    } else {
      const at = this.#lookup(index);
      name = at < 0 ? STATIC[-at - 1]! : this.#table[at]!;
      like = at < 0 ? 0 : this.#parts[at >> 1]!;
    }
    const value = this.#string();
    // A name already classified as regular needs only its new value checked.
    const part = like === Part.regular && isValue(value) ? like : partOf(name, value);
    out.push(name, value);
    this.#take(part);
    if (indexing) this.#insert(name, value, part);
  }

  #insert(name: string, value: string, part: number): void {
    this.#forget();
    this.#tableBytes += name.length + value.length + ENTRY_OVERHEAD_BYTES;
    this.#table.push(name, value);
    this.#parts.push(part);
    this.#evict();
  }

  /** Clears the block cache, because a change to the table changes what each index refers to. */
  #forget(): void {
    if (this.#known.size > 0) this.#known.clear();
  }

  #evict(): void {
    while (this.#tableBytes > this.#maxBytes) {
      const name = this.#table[this.#first]!;
      const value = this.#table[this.#first + 1]!;
      this.#tableBytes -= name.length + value.length + ENTRY_OVERHEAD_BYTES;
      this.#first += 2;
    }
    if (this.#first > 512) {
      this.#table = this.#table.slice(this.#first);
      this.#parts = this.#parts.slice(this.#first >> 1);
      this.#first = 0;
    }
  }

  #resize(late: boolean): void {
    const size = this.#integer(5);
    if (late) throw new ConnectionError(ErrorCode.compression, 'table size update after a header field');
    if (size > TABLE_DEFAULT_BYTES) {
      throw new ConnectionError(
        ErrorCode.compression,
        `table size ${size} is over the ${TABLE_DEFAULT_BYTES} bytes allowed`,
      );
    }
    this.#maxBytes = size;
    this.#forget();
    this.#evict();
  }

  #integer(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = this.#buffer[this.#pos++]! & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      if (this.#pos >= this.#end) break;
      const byte = this.#buffer[this.#pos++]!;
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw new ConnectionError(ErrorCode.compression, 'an integer in a header block is truncated or too large');
  }

  #string(): string {
    const buffer = this.#buffer;
    if (this.#pos >= this.#end) throw new ConnectionError(ErrorCode.compression, 'header block ends inside a field');
    const huffman = (buffer[this.#pos]! & 0x80) !== 0;
    const length = this.#integer(7);
    const start = this.#pos;
    const end = start + length;
    if (end > this.#end) {
      throw new ConnectionError(
        ErrorCode.compression,
        `a header string of ${length} bytes extends beyond the end of its block`,
      );
    }
    this.#pos = end;
    return huffman ? decodeHuffman(buffer, start, end) : buffer.toString('latin1', start, end);
  }
}

/** The maximum number of cached blocks. A client typically repeats only a handful. */
const KNOWN_MAX = 64;
/** A cache key uses 7 bits per field, and 7 fields fit into a safe integer. */
const KNOWN_FIELDS_MAX = 7;

/** Returns a unique cache key for a short block of single-byte indexed fields, or 0 for any other block. */
function keyOf(block: Buffer, start: number, end: number): number {
  if (end - start > KNOWN_FIELDS_MAX) return 0;
  let key = 0;
  for (let at = start; at < end; at++) {
    const byte = block[at]!;
    // 0x80 is the invalid index 0, and 0xff starts a multi-byte index.
    if (byte <= 0x80 || byte === 0xff) return 0;
    key = key * 0x80 + (byte & 0x7f);
  }
  return key;
}

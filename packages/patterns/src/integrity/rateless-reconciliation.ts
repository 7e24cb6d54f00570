/**
 * Rateless set reconciliation. Yang, Gilad and Alizadeh, "Practical Rateless Set Reconciliation", SIGCOMM 2024,
 * sections 3 to 5.
 *
 * The sender streams coded symbols of its set without knowing the receiver's. The receiver subtracts its own set and
 * decodes the symmetric difference. This takes about 1.35 symbols per differing item (on average up to 1.7, for about
 * ten differences), regardless of the set sizes. There are no round trips.
 *
 *     sender:   RatelessEncoder.add(item) …  produce(k) --->  …  until told to stop
 *     receiver: RatelessDecoder.add(item) …  receive(bytes): 'more' | 'done'
 *
 * Items must be distinct and of equal length, such as ids, digests or small records. Both sides share a secret key,
 * which prevents an attacker from choosing colliding items.
 */
import { ByteReader, ByteWriter } from '../base/index.ts';
import type { Hash64 } from './hash64.ts';
import { RatelessCells } from './rateless-cells.ts';
import type { SipKey } from './siphash.ts';

export interface RatelessOptions {
  /** The length of every item, from 1 to 4,096 bytes. */
  readonly itemBytes: number;
  readonly key: SipKey;
  /** The decoder fails after this many symbols. Default 2^20, enough for about 775,000 differences. */
  readonly symbolsMax?: number;
}

const HASH_BYTES = 8;
const hash: Hash64 = { high: 0, low: 0 };

/** Returns a cell's expected item count. The actual count is encoded as the difference from this, which is small. */
function expectedCount(items: number, cell: number): number {
  return Math.round(items / (1 + cell / 2));
}

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/replication/anti-entropy.ts.
 */
export class RatelessEncoder {
  readonly #cells: RatelessCells;
  #produced = 0;

  constructor(options: RatelessOptions) {
    this.#cells = new RatelessCells(options.itemBytes, options.key);
  }

  /** The number of symbols produced so far. */
  get produced(): number {
    return this.#produced;
  }

  /** Adds an item, which must not already be in the set. Throws once symbols have been produced. */
  add(item: Uint8Array): void {
    if (this.#produced > 0) throw new Error('cannot add items after symbols have been produced; start another encoder');
    this.#cells.add(item, 1);
  }

  /** Returns the next `count` symbols. Each takes itemBytes + 8 bytes, plus one or two for its count. */
  produce(count: number): Uint8Array {
    const cells = this.#cells;
    cells.extend(this.#produced + count);
    const writer = new ByteWriter(24 + count * (cells.itemBytes + HASH_BYTES + 2));
    writer.uint(this.#produced);
    writer.uint(count);
    writer.uint(cells.items);
    const sum = new Uint8Array(cells.itemBytes);
    for (const end = this.#produced + count; this.#produced < end; this.#produced++) {
      const cell = this.#produced;
      cells.sum(cell, sum);
      writer.raw(sum);
      cells.hash(cell, hash);
      writer.u32(hash.high);
      writer.u32(hash.low);
      writer.int(cells.count(cell) - expectedCount(cells.items, cell));
    }
    return writer.take();
  }
}

export class RatelessDecoder {
  /** The received symbols minus the known items. Cells not yet received hold only the negated known items. */
  readonly #cells: RatelessCells;
  readonly #symbolsMax: number;
  readonly #missing: Uint8Array[] = [];
  readonly #surplus: Uint8Array[] = [];
  #received = 0;

  constructor(options: RatelessOptions) {
    this.#cells = new RatelessCells(options.itemBytes, options.key);
    this.#symbolsMax = options.symbolsMax ?? 2 ** 20;
  }

  /** The number of symbols received so far. */
  get received(): number {
    return this.#received;
  }

  /** The items found so far that only the sender has. Complete once `receive` returns `done`. */
  get missing(): readonly Uint8Array[] {
    return this.#missing;
  }

  /** The items found so far that only this side has. */
  get surplus(): readonly Uint8Array[] {
    return this.#surplus;
  }

  /** Adds a local item, which must not already be in the set. Throws once symbols have been received. */
  add(item: Uint8Array): void {
    if (this.#received > 0) throw new Error('cannot add items after symbols have been received; start another decoder');
    this.#cells.add(item, -1);
  }

  /**
   * Processes the encoder's next symbols. Returns `done` once the difference is fully decoded.
   *
   * @throws `BytesError` or `RangeError` if the symbols are malformed, out of order, inconsistent, or more than
   * `symbolsMax`. Restart the reconciliation in that case.
   */
  receive(bytes: Uint8Array): 'more' | 'done' {
    const reader = new ByteReader(bytes);
    const first = reader.uint();
    if (first !== this.#received) throw new RangeError(`symbol ${this.#received} was expected, not ${first}`);
    const count = reader.count(this.#cells.itemBytes + HASH_BYTES + 1);
    if (first + count > this.#symbolsMax)
      throw new RangeError(`more than ${this.#symbolsMax} symbols: the sets differ too much`);
    const items = reader.uint();
    this.#cells.extend(first + count);
    const pure: number[] = [];
    for (let cell = first; cell < first + count; cell++) {
      const sum = reader.raw(this.#cells.itemBytes);
      const high = reader.u32();
      const low = reader.u32();
      this.#cells.combine(cell, sum, high, low, reader.int() + expectedCount(items, cell));
      pure.push(cell);
    }
    reader.expectEnd();
    this.#received = first + count;
    this.#peel(pure);
    // Every item maps to cell 0, so decoding is complete when that cell is empty.
    return this.#received > 0 && this.#cells.isEmpty(0) ? 'done' : 'more';
  }

  /**
   * The peeling decoder. It recovers the item of each pure cell and subtracts it from its other cells, which may become
   * pure in turn.
   */
  #peel(candidates: number[]): void {
    const item = new Uint8Array(this.#cells.itemBytes);
    const touch = (cell: number): void => {
      if (cell < this.#received) candidates.push(cell);
    };
    for (let cell = candidates.pop(); cell !== undefined; cell = candidates.pop()) {
      const sign = this.#cells.only(cell, item);
      if (sign === 0) continue;
      // Each cell yields at most one item, so more items than cells means that the symbols are invalid.
      if (this.#missing.length + this.#surplus.length >= this.#received)
        throw new RangeError('the symbols are inconsistent: they are corrupt or use another key');
      const found = item.slice();
      (sign === 1 ? this.#missing : this.#surplus).push(found);
      this.#cells.add(found, sign === 1 ? -1 : 1, touch);
    }
  }
}

/** An unsigned 64-bit id stored as two 32-bit halves. Decimal conversion avoids bigint for speed. */
const MILLION = 1_000_000;
const WORD = 0x1_0000_0000;
const THOUSANDS: readonly string[] = Array.from({ length: 1000 }, (_, i) => String(i).padStart(3, '0'));
/** Scratch buffer for combining the halves. Bigint arithmetic would allocate three temporaries. */
const view: DataView = new DataView(new ArrayBuffer(8));
/** Cache of all but the last six digits, which rarely change between consecutive ids. */
let lastHead = 0;
let lastHeadText = '0';

/** An unsigned 64-bit Snowflake id. It serialises as a decimal string. */
export class SnowflakeId {
  readonly kind = 'id';
  readonly high: number;
  readonly low: number;

  /** Creates an id from its high and low halves, each an unsigned 32-bit integer. */
  constructor(high: number, low: number) {
    this.high = high;
    this.low = low;
  }

  /** Parses decimal text. Returns undefined unless it is an integer from 0 to 2^64 − 1 without leading zeros. */
  static parse(text: string): SnowflakeId | undefined {
    if (!/^(0|[1-9]\d{0,19})$/.test(text)) return undefined;
    // Split off the last six digits, so that both parts and their products are exact in doubles.
    const head = Number(text.slice(0, -6));
    const low = (head % WORD) * MILLION + Number(text.slice(-6));
    const high = Math.floor(head / WORD) * MILLION + Math.floor(low / WORD);
    return high < WORD ? new SnowflakeId(high, low % WORD) : undefined;
  }

  /** Returns the id as a decimal string. */
  toString(): string {
    const quotient = Math.floor(this.high / MILLION);
    const rest = (this.high % MILLION) * WORD + this.low;
    const head = quotient * WORD + Math.floor(rest / MILLION);
    const tail = rest % MILLION;
    if (head < MILLION) return String(head * MILLION + tail);
    if (head !== lastHead) {
      lastHead = head;
      lastHeadText = String(Math.floor(head / MILLION)) + sixDigits(head % MILLION);
    }
    return lastHeadText + sixDigits(tail);
  }

  toJSON(): string {
    return this.toString();
  }

  toBigInt(): bigint {
    view.setUint32(0, this.high);
    view.setUint32(4, this.low);
    return view.getBigUint64(0);
  }

  /** Compares ids numerically, and therefore by time. Returns a negative number, 0 or a positive number. */
  compare(other: SnowflakeId): number {
    return this.high - other.high || this.low - other.low;
  }
}

function sixDigits(value: number): string {
  const upper = (value / 1000) | 0;
  return THOUSANDS[upper]! + THOUSANDS[value - upper * 1000]!;
}

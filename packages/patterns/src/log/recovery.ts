/**
 * Scans a segment at start-up, and distinguishes valid records, a torn tail and corruption.
 *
 * The writer has one batch in flight, and acknowledges it once it is durable. So only the last batch of the last
 * segment can be unacknowledged. After a power failure, each of its sectors was either written completely or not at
 * all. Hence:
 *
 * - Damage followed by a valid batch with a later sequence number is corruption: the damaged batch had been
 *   acknowledged.
 * - Damage in the last batch with whole sectors missing is a torn tail, and is truncated.
 * - Damage in the last batch with all sectors present is corruption, since no interrupted write looks like that. The
 *   batch may not have been acknowledged, but a false alarm costs only a repair, whereas truncating could lose an
 *   acknowledged write.
 *
 * A briefly idle node writes a seal after its last batch, as proof that it was acknowledged. The next batch overwrites
 * the seal.
 *
 * Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018, section 3.3: distinguishing a
 * crash from corruption keeps local recovery from losing committed data. The scan is a pure function of the bytes.
 */
import {
  type BatchHead,
  bodyIsGood,
  lacksSectors,
  readHead,
  readHeadBytes,
  type SegmentIdentity,
  u32,
} from './batch-reader.ts';
import { BATCH_MAGIC, HEAD, SECTOR_BYTES, SEGMENT_HEADER_BYTES } from './layout.ts';
import { countBits, isZero } from './zero-sectors.ts';

export interface RecoveredRecord {
  readonly kind: number;
  readonly stream: number;
  /** The record's metadata. Like `body`, it is a view of the segment. */
  readonly note: Uint8Array;
  readonly body: Uint8Array;
}

export interface Damage {
  /** The byte offset within the segment. */
  readonly offset: number;
  readonly why: string;
  /**
   * The damaged record, if its batch header was readable; only its body is then unreliable. If undefined, any stream
   * may have lost records.
   */
  readonly record: RecoveredRecord | undefined;
}

/** Receives the records and the damage that a scan finds, in log order. */
export interface RecoveryVisitor {
  record(record: RecoveredRecord): void;
  damage(damage: Damage): void;
}

export interface ScanOptions extends SegmentIdentity {
  /** The expected sequence number of the first batch. */
  readonly sequence: number;
  /** The header CRC of the preceding batch, which the first batch must carry. */
  readonly previousCrc: number;
  /** Whether this is the last segment, the only one that may end in a torn batch. */
  readonly last: boolean;
}

export type ScanOutcome =
  | { readonly kind: 'clean' }
  /** The last write was interrupted. Zero the segment from `validBytes` on. */
  | { readonly kind: 'torn' }
  /** The first damage found; the visitor received all of it. The tail may be torn as well. */
  | { readonly kind: 'corrupt'; readonly offset: number; readonly why: string };

export interface ScanResult {
  readonly verdict: ScanOutcome;
  /** The offset at which the next batch is written. */
  readonly validBytes: number;
  /** Whether there are leftover bytes after `validBytes`, which must be zeroed before the next write. */
  readonly torn: boolean;
  /** The sequence number of the next batch. */
  readonly sequence: number;
  /** The header CRC of the last valid batch, which the next batch must carry. */
  readonly previousCrc: number;
  /** The number of headers that were recovered from their second copy. */
  readonly healed: number;
}

/** A sector with at most this many set bits is a zeroed sector with flipped bits. Every header has more. */
const STRAY_BITS_MAX = 8;

/** Scans a whole segment, its header included. O(bytes). */
export function scanSegment(bytes: Uint8Array, options: ScanOptions, visitor: RecoveryVisitor): ScanResult {
  return new Scan(bytes, options, visitor).run();
}

class Scan {
  readonly #bytes: Uint8Array;
  readonly #options: ScanOptions;
  readonly #visitor: RecoveryVisitor;
  #at = SEGMENT_HEADER_BYTES;
  #sequence: number;
  #previousCrc: number;
  #healed = 0;
  #corrupt: { offset: number; why: string } | undefined;

  constructor(bytes: Uint8Array, options: ScanOptions, visitor: RecoveryVisitor) {
    this.#bytes = bytes;
    this.#options = options;
    this.#visitor = visitor;
    this.#sequence = options.sequence;
    this.#previousCrc = options.previousCrc;
  }

  run(): ScanResult {
    let end: 'clean' | 'torn' | undefined;
    while (end === undefined) end = this.#step();
    return {
      verdict: this.#corrupt === undefined ? { kind: end } : { kind: 'corrupt', ...this.#corrupt },
      validBytes: this.#at,
      torn: end === 'torn',
      sequence: this.#sequence,
      previousCrc: this.#previousCrc,
      healed: this.#healed,
    };
  }

  /** Consumes one batch. Returns a result only at the end of the segment. */
  #step(): 'clean' | 'torn' | undefined {
    const at = this.#at;
    const head = readHead(this.#bytes, at, at, this.#options) ?? this.#secondHead(at);
    // Treat a stale batch as missing: the write that should have replaced it was misdirected or lost.
    if (head === undefined || head.sequence < this.#sequence) return this.#withoutHead(at);
    return head.seal ? this.#end(head) : this.#take(head);
  }

  #end(seal: BatchHead): 'clean' | 'torn' | undefined {
    const behind = seal.offset + seal.sizeBytes;
    // The seal may be followed by the remains of a batch that was about to overwrite it.
    if (!this.#follows(seal) || this.#later(behind) !== undefined) return this.#withoutHead(seal.offset);
    return isZero(this.#bytes, behind, this.#bytes.length) ? 'clean' : 'torn';
  }

  #take(head: BatchHead): 'torn' | undefined {
    const bad = head.records.filter((record) => !bodyIsGood(this.#bytes, record, this.#options));
    if (bad.length > 0) {
      const unproven = this.#options.last && this.#later(head.offset + head.sizeBytes) === undefined;
      if (unproven && lacksSectors(this.#bytes, head)) return 'torn';
    }
    if (!this.#follows(head))
      this.#lost(head.offset, `the batch at this offset does not follow batch ${this.#sequence - 1}`);
    for (const record of head.records) {
      const { kind, stream, note, bodyFrom, bodyTo } = record;
      const found = { kind, stream, note, body: this.#bytes.subarray(bodyFrom, bodyTo) };
      if (bad.includes(record)) this.#lost(bodyFrom, `the body of a record of stream ${stream} has a wrong CRC`, found);
      else this.#visitor.record(found);
    }
    if (head.at !== head.offset) this.#healed += 1;
    this.#at = head.offset + head.sizeBytes;
    this.#sequence = head.sequence + 1;
    this.#previousCrc = head.crc;
    return undefined;
  }

  #follows(head: BatchHead): boolean {
    return head.sequence === this.#sequence && head.previousCrc === this.#previousCrc;
  }

  /** Handles a position at which neither copy of a valid header was found. */
  #withoutHead(at: number): 'clean' | 'torn' | undefined {
    const bytes = this.#bytes;
    const later = this.#later(at + SECTOR_BYTES);
    if (later !== undefined) {
      this.#lost(at, `batch ${this.#sequence} is unreadable, and batch ${later.sequence} follows`);
      this.#at = later.offset;
      this.#sequence = later.sequence;
      this.#previousCrc = later.previousCrc;
      return undefined;
    }
    if (isZero(bytes, at, bytes.length)) return 'clean';
    if (this.#options.last && this.#looksUnfinished(at)) return 'torn';
    this.#lost(at, `batch ${this.#sequence} is unreadable`);
    return 'clean';
  }

  #looksUnfinished(at: number): boolean {
    const bytes = this.#bytes;
    // The file ends inside the batch's first sector.
    if (bytes.length < at + SECTOR_BYTES) return true;
    if (countBits(bytes, at, at + SECTOR_BYTES, STRAY_BITS_MAX + 1) <= STRAY_BITS_MAX) return true;
    // Check for a multi-sector header whose first sector was written but a later one was not.
    const headBytes = readHeadBytes(bytes, at, at, this.#options);
    if (headBytes === undefined) return false;
    for (let sector = at; sector < at + headBytes; sector += SECTOR_BYTES) {
      if (isZero(bytes, sector, sector + SECTOR_BYTES)) return true;
    }
    return false;
  }

  /** Finds the second copy of the header of the batch at `at`. */
  #secondHead(at: number): BatchHead | undefined {
    const bytes = this.#bytes;
    for (let i = at + 8; i + 8 <= bytes.length; i += 8) {
      if (u32(bytes, i) !== BATCH_MAGIC) continue;
      const head = readHead(bytes, i, at, this.#options);
      if (head !== undefined) return head;
      // Another batch starts here, so the copy cannot be further on.
      if (i % SECTOR_BYTES === 0 && readHead(bytes, i, i, this.#options) !== undefined) return undefined;
    }
    return undefined;
  }

  /**
   * Finds the first batch at or after `from` with a later sequence number than expected, by either copy of its header.
   */
  #later(from: number): BatchHead | undefined {
    const bytes = this.#bytes;
    for (let at = from; at + HEAD.fixedBytes <= bytes.length; at += 8) {
      if (u32(bytes, at) !== BATCH_MAGIC) continue;
      const offset = u32(bytes, at + HEAD.sector) * SECTOR_BYTES;
      const isInPlace = offset >= from && offset <= at && offset + SECTOR_BYTES <= bytes.length;
      const head = isInPlace ? readHead(bytes, at, offset, this.#options) : undefined;
      if (head !== undefined && head.sequence > this.#sequence) return head;
    }
    return undefined;
  }

  #lost(offset: number, why: string, record?: RecoveredRecord): void {
    this.#corrupt ??= { offset, why };
    this.#visitor.damage({ offset, why, record });
  }
}

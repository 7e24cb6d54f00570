import { assert, ByteWriter } from '../base/index.ts';
import { crc32c } from '../integrity/index.ts';
import { align8, alignSector, BATCH_MAGIC, FLAG_SEAL, HEAD, SECTOR_BYTES } from './layout.ts';
import { countZeroSectors } from './zero-sectors.ts';

/** The position of a batch in the log. */
export interface BatchPosition {
  readonly segment: number;
  readonly salt: number;
  /** The byte offset within the segment. A multiple of `SECTOR_BYTES`. */
  readonly offset: number;
  readonly sequence: number;
  /** The CRC of the previous batch's header. */
  readonly previousCrc: number;
}

export interface BatchBytes {
  /** The buffers to write, in order. The caller owns them. */
  readonly chunks: readonly Uint8Array[];
  /** A multiple of `SECTOR_BYTES`. */
  readonly sizeBytes: number;
  /** The header's CRC, which the next batch carries as `previousCrc`. */
  readonly crc: number;
}

const DESCRIPTOR = { bodyBytes: 0, bodyCrc: 4, noteBytes: 8, fixedBytes: 12 } as const;
const ZEROS: Uint8Array = new Uint8Array(SECTOR_BYTES);
const FIXED_ZEROS: Uint8Array = new Uint8Array(HEAD.fixedBytes);
/** Up to this size, copying part of a body is cheaper than adding a buffer to a vectored write. */
const COPY_BYTES_MAX = 2048;
const NOTE_BYTES_MAX = 256;

/**
 * Builds batches, one at a time. Call `begin`. For each record, call `beginRecord`, write its metadata (the note), call
 * `endNote`, write its body, and call `endRecord`. Then call `finish`. Large parts of a body are not copied, and must
 * not change until the batch is written.
 */
export class BatchWriter {
  readonly #head: ByteWriter = new ByteWriter(4096);
  readonly #small: ByteWriter = new ByteWriter(65_536);
  #bodies: Uint8Array[] = [];
  #salt = 0;
  #records = 0;
  #bodiesBytes = 0;
  #descriptorAt = 0;
  #noteAt = 0;
  #bodyBytes = 0;
  #bodyCrc = 0;

  /** The size of the batch so far, excluding padding and the second copy of its header. */
  get sizeBytes(): number {
    return this.#head.length + this.#bodiesBytes;
  }

  begin(salt: number): void {
    this.#head.reset();
    this.#small.reset();
    this.#bodies = [];
    this.#salt = salt;
    this.#records = 0;
    this.#bodiesBytes = 0;
    this.#head.raw(FIXED_ZEROS);
  }

  /** Starts a record, and returns the writer for its note: small metadata that is stored twice. `kind` is 1 to 255. */
  beginRecord(kind: number, stream: number): ByteWriter {
    assert(kind >= 1 && kind <= 255, 'the kind of a record must be 1 to 255');
    const head = this.#head;
    this.#descriptorAt = head.length;
    head.raw(FIXED_ZEROS.subarray(0, DESCRIPTOR.fixedBytes));
    head.u8(kind);
    head.uint(stream);
    this.#noteAt = head.length;
    return head;
  }

  /** Ends the note, and returns the writer for the small parts of the body. */
  endNote(): ByteWriter {
    const noteBytes = this.#head.length - this.#noteAt;
    // The limit ensures that no header sector is all zeros, so that recovery can recognise a lost one.
    assert(noteBytes <= NOTE_BYTES_MAX, `a record's note (its metadata) must be at most ${NOTE_BYTES_MAX} bytes`);
    this.#head.patchU32(this.#descriptorAt + DESCRIPTOR.noteBytes, noteBytes);
    this.#bodyBytes = 0;
    this.#bodyCrc = this.#salt;
    return this.#small;
  }

  /** Appends bytes to the body, after everything written to it so far. */
  bytes(part: Uint8Array): void {
    if (part.length <= COPY_BYTES_MAX) {
      this.#small.raw(part);
      return;
    }
    this.#flushSmall();
    this.#append(part);
  }

  endRecord(): void {
    this.#flushSmall();
    this.#head.patchU32(this.#descriptorAt + DESCRIPTOR.bodyBytes, this.#bodyBytes);
    this.#head.patchU32(this.#descriptorAt + DESCRIPTOR.bodyCrc, this.#bodyCrc);
    const padding = align8(this.#bodyBytes) - this.#bodyBytes;
    if (padding > 0) this.#bodies.push(ZEROS.subarray(0, padding));
    this.#bodiesBytes += this.#bodyBytes + padding;
    this.#records += 1;
  }

  finish(at: BatchPosition): BatchBytes {
    return this.#seal(at, 0);
  }

  /** Finishes a seal: an empty batch which proves that all earlier ones were durable. See `recovery.ts`. */
  finishSeal(at: BatchPosition): BatchBytes {
    assert(this.#records === 0, 'a seal batch must have no records');
    return this.#seal(at, FLAG_SEAL);
  }

  #seal(at: BatchPosition, flags: number): BatchBytes {
    const headBytes = this.#head.length + 4;
    const room = align8(headBytes);
    const used = room + this.#bodiesBytes + room;
    const sizeBytes = alignSector(used);
    this.#head.raw(ZEROS.subarray(0, room - headBytes + 4));
    const head = this.#head.take();
    const chunks = [head, ...this.#bodies];
    if (sizeBytes > used) chunks.push(ZEROS.subarray(0, sizeBytes - used));
    chunks.push(head);

    const view = new DataView(head.buffer, head.byteOffset, head.length);
    const set = (offset: number, value: number): void => view.setUint32(offset, value, true);
    set(HEAD.magic, BATCH_MAGIC);
    set(HEAD.headBytes, headBytes);
    set(HEAD.sectors, sizeBytes / SECTOR_BYTES);
    set(HEAD.sector, at.offset / SECTOR_BYTES);
    set(HEAD.segment, at.segment);
    set(HEAD.sequenceLow, at.sequence % 2 ** 32);
    set(HEAD.sequenceHigh, Math.floor(at.sequence / 2 ** 32));
    set(HEAD.previousCrc, at.previousCrc);
    set(HEAD.zeroSectors, countZeroSectors(chunks, alignSector(room), sizeBytes - alignSector(room)));
    set(HEAD.records, this.#records);
    set(HEAD.flags, flags);
    set(HEAD.fixedCrc, crc32c(this.#salt, head, HEAD.headBytes, HEAD.fixedBytes));
    const crc = crc32c(this.#salt, head, 0, headBytes - 4);
    set(headBytes - 4, crc);
    return { chunks, sizeBytes, crc };
  }

  #flushSmall(): void {
    if (this.#small.length > 0) this.#append(this.#small.take());
  }

  #append(part: Uint8Array): void {
    this.#bodies.push(part);
    this.#bodyBytes += part.length;
    this.#bodyCrc = crc32c(this.#bodyCrc, part);
  }
}

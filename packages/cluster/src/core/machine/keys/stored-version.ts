import { type ByteWriter, bytesFromBinary } from '@quorate/patterns/base';
import type { Cell, Version } from '@quorate/patterns/transactions';
import type { SelfWritingKeyValue } from '../../../protocol/codec/key-values.ts';
import { writeLeaseId } from '../../../protocol/lease-id.ts';
import type { KeyValue } from '../../../protocol/requests.ts';
import type { VersionView } from '../../state-view.ts';
import type { Slab, ValueOwner } from './value-arena.ts';

export type KeyCell = Cell<string, StoredVersion>;

/** The minimum encoding overhead of a key and value: two lengths and four numbers. */
const MARKS_BYTES_MIN = 6;

/**
 * One version of a key in memory. It is also a `KeyValue` that encodes itself without copying. Only the location of its
 * value and `previous` ever change.
 */
export class StoredVersion implements Version<string, StoredVersion>, ValueOwner, SelfWritingKeyValue, VersionView {
  readonly cell: KeyCell;
  /** The next older version. Points to this version itself once it has been dropped. */
  previous: StoredVersion | undefined;
  readonly revision: number;
  readonly createRevision: number;
  /** The number of puts since the key was created, or 0 for a deletion. */
  readonly version: number;
  readonly lease: number;
  slab: Slab;
  start: number;
  readonly length: number;
  /** The change's position within its revision. */
  readonly place: number;

  constructor(
    cell: KeyCell,
    revision: number,
    createRevision: number,
    version: number,
    lease: number,
    slab: Slab,
    start: number,
    length: number,
    place: number,
  ) {
    this.cell = cell;
    this.previous = cell.newest;
    this.revision = revision;
    this.createRevision = createRevision;
    this.version = version;
    this.lease = lease;
    this.slab = slab;
    this.start = start;
    this.length = length;
    this.place = place;
  }

  get deleted(): boolean {
    return this.version === 0;
  }

  get dropped(): boolean {
    return this.previous === this;
  }

  get modRevision(): number {
    return this.revision;
  }

  /** A copy of the key. */
  get key(): Uint8Array {
    return bytesFromBinary(this.cell.key);
  }

  get sizeBytes(): number {
    return this.cell.key.length + this.length + MARKS_BYTES_MIN;
  }

  /** A copy of the value. */
  get value(): Uint8Array {
    return this.slab.bytes.slice(this.start, this.start + this.length);
  }

  get keyBytes(): number {
    return this.cell.key.length;
  }

  get valueBytes(): number {
    return this.length;
  }

  copyKey(target: Uint8Array, at: number): void {
    const { key } = this.cell;
    for (let i = 0; i < key.length; i++) target[at + i] = key.charCodeAt(i);
  }

  copyValue(target: Uint8Array, at: number): void {
    target.set(this.slab.bytes.subarray(this.start, this.start + this.length), at);
  }

  writeTo(writer: ByteWriter): void {
    this.writeKeyTo(writer);
    this.writeValueTo(writer);
    this.writeMarksTo(writer);
  }

  writeKeyTo(writer: ByteWriter): void {
    writer.binary(this.cell.key);
  }

  writeValueTo(writer: ByteWriter): void {
    writer.uint(this.length);
    writer.raw(this.slab.bytes.subarray(this.start, this.start + this.length));
  }

  writeMarksTo(writer: ByteWriter): void {
    writer.uint(this.createRevision);
    writer.uint(this.revision);
    writer.uint(this.version);
    writeLeaseId(writer, this.lease);
  }
}

/** Copies a stored version to a plain object, for callers in this process. */
export function plainKeyValue(kv: KeyValue): KeyValue {
  if (!(kv instanceof StoredVersion || kv instanceof KeyOnly)) return kv;
  const { key, value, createRevision, modRevision, version, lease } = kv;
  return { key, value, createRevision, modRevision, version, lease };
}

const NO_VALUE = new Uint8Array(0);

/** A version without its value (`keysOnly`). */
export class KeyOnly implements SelfWritingKeyValue {
  readonly #stored: StoredVersion;

  constructor(stored: StoredVersion) {
    this.#stored = stored;
  }

  get key(): Uint8Array {
    return this.#stored.key;
  }
  get value(): Uint8Array {
    return NO_VALUE;
  }
  get sizeBytes(): number {
    return this.#stored.sizeBytes - this.#stored.length;
  }
  get createRevision(): number {
    return this.#stored.createRevision;
  }
  get modRevision(): number {
    return this.#stored.revision;
  }
  get version(): number {
    return this.#stored.version;
  }
  get lease(): number {
    return this.#stored.lease;
  }

  writeTo(writer: ByteWriter): void {
    this.#stored.writeKeyTo(writer);
    writer.uint(0);
    this.#stored.writeMarksTo(writer);
  }
}

/** A slight underestimate of the encoded size of a key and its value, computed without copying. */
export function encodedBytes(kv: KeyValue): number {
  if (kv instanceof StoredVersion || kv instanceof KeyOnly) return kv.sizeBytes;
  return kv.key.length + kv.value.length + MARKS_BYTES_MIN;
}

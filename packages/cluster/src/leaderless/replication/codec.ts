/** The messages that replicas exchange. */
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import { MERKLE_HASH_BYTES } from '@quorate/patterns/integrity';
import type { RecordName } from '../records/entry.ts';
import { KIND_NAMES } from '../records/kinds.ts';
import { readBlock, writeBlock } from '../records/packed-block.ts';
import { type Change, isBlock, type Update } from '../records/records.ts';

/** The request types, by their number on the wire. Numbers are never reused. */
export const SyncRequest = {
  /** Merge these changes. The response is a {@link MergeResult}, sent once they are durable. */
  changes: 0,
  /** A step of `MerkleDiff`. The response is the requested hashes. */
  hashes: 1,
  /** The sender's keys and fingerprints in some buckets. The response is a {@link Difference}. */
  buckets: 2,
  /** Anti-entropy has finished, so each side has what the other had. Sent once per connection. */
  settled: 3,
} as const;

/** The outcome of merging received data, as one byte. */
export const MergeResult = { refused: 0, known: 1, new: 2 } as const;

/** A key and the fingerprint of its state. */
export interface KeyDigest extends RecordName {
  readonly fingerprint: Uint8Array;
}

export interface Difference {
  /** The responder's states that the requester lacks. */
  readonly changes: readonly Change[];
  /** The keys whose states the responder wants. */
  readonly wanted: readonly RecordName[];
  /** `changes` is complete for this many of the requested buckets. */
  readonly answered: number;
}

/**
 * How much data a process has. The request is an empty list of changes with one more byte, and the response follows
 * the acknowledgement.
 */
export interface DataSize {
  readonly keys: number;
  readonly bytes: number;
  /** Whether the process knows of no peer that has much more. */
  readonly isWhole: boolean;
}

export const SIZE_REQUEST: Uint8Array = Uint8Array.of(0, 1);
const ACKNOWLEDGEMENT_BYTES = 2;

export function sizeResponse({ keys, bytes, isWhole }: DataSize): Uint8Array {
  const writer = new ByteWriter(24);
  writer.raw(new Uint8Array(ACKNOWLEDGEMENT_BYTES));
  writer.uint(keys);
  writer.uint(bytes);
  writer.boolean(isWhole);
  return writer.take();
}

/** Returns undefined for a plain acknowledgement. */
export function readDataSize(response: Uint8Array): DataSize | undefined {
  if (response.length <= ACKNOWLEDGEMENT_BYTES) return undefined;
  const reader = new ByteReader(response.subarray(ACKNOWLEDGEMENT_BYTES));
  return { keys: reader.uint(), bytes: reader.uint(), isWhole: reader.boolean() };
}

export function writeChanges(changes: readonly Change[], writer: ByteWriter): void {
  writer.uint(changes.length);
  for (const change of changes) writeChange(change, writer);
}

export function readChanges(reader: ByteReader): Change[] {
  const changes: Change[] = [];
  for (let left = reader.count(4); left > 0; left--) changes.push(readChange(reader));
  return changes;
}

function writeChange({ namespace, kind, key, state }: Change, writer: ByteWriter): void {
  writer.text(namespace);
  writer.u8(KIND_NAMES.indexOf(kind));
  writer.text(key);
  writer.bytes(state);
}

function readChange(reader: ByteReader): Change {
  const namespace = reader.text();
  const kind = KIND_NAMES[reader.u8()];
  if (kind === undefined) throw new BytesError('unknown data type', reader.offset);
  return { namespace, kind, key: reader.text(), state: reader.bytes() };
}

/** Writes a list of changes and packed blocks. Release 0.1 cannot read it. */
export function writeUpdates(updates: readonly Update[], writer: ByteWriter): void {
  writer.uint(updates.length);
  for (const update of updates) {
    writer.boolean(isBlock(update));
    if (isBlock(update)) writeBlock(update, writer);
    else writeChange(update, writer);
  }
}

export function readUpdates(reader: ByteReader): Update[] {
  const updates: Update[] = [];
  for (let left = reader.count(4); left > 0; left--)
    updates.push(reader.boolean() ? readBlock(reader) : readChange(reader));
  return updates;
}

export function writeBuckets(buckets: readonly number[], listed: readonly KeyDigest[], writer: ByteWriter): void {
  writer.uint(buckets.length);
  for (const bucket of buckets) writer.uint(bucket);
  writer.uint(listed.length);
  for (const { namespace, key, fingerprint } of listed) {
    writer.text(namespace);
    writer.text(key);
    writer.raw(fingerprint);
  }
}

export function readBuckets(reader: ByteReader): { readonly buckets: number[]; readonly listed: KeyDigest[] } {
  const buckets = Array.from({ length: reader.count() }, () => reader.uint());
  const listed = Array.from({ length: reader.count(2 + MERKLE_HASH_BYTES) }, () => ({
    namespace: reader.text(),
    key: reader.text(),
    fingerprint: reader.raw(MERKLE_HASH_BYTES),
  }));
  return { buckets, listed };
}

export function difference({ changes, wanted, answered }: Difference): Uint8Array {
  const writer = new ByteWriter(1024);
  writer.uint(answered);
  writeChanges(changes, writer);
  writer.uint(wanted.length);
  for (const { namespace, key } of wanted) {
    writer.text(namespace);
    writer.text(key);
  }
  return writer.take();
}

export function readDifference(bytes: Uint8Array): Difference {
  const reader = new ByteReader(bytes);
  const answered = reader.uint();
  const changes = readChanges(reader);
  const wanted = Array.from({ length: reader.count(2) }, () => ({ namespace: reader.text(), key: reader.text() }));
  reader.expectEnd();
  return { changes, wanted, answered };
}

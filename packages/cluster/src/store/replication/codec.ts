/** What replicas say to each other. */
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import { MERKLE_HASH_BYTES } from '@quorate/patterns/integrity';
import type { RecordName } from '../records/entry.ts';
import { KIND_NAMES } from '../records/kinds.ts';
import type { Change } from '../records/records.ts';

/** By their number on the wire. A number is never reused. */
export const Question = {
  /** Take these changes. Answered by nothing. */
  changes: 0,
  /** A question of `MerkleDiff`, answered by the hashes. */
  hashes: 1,
  /** What there is in some buckets here; answered by what differs there, and by what is wanted from here. */
  buckets: 2,
  /** A comparison is over: each has all that the other one had. Said once for a connection. */
  settled: 3,
} as const;

/** A key, and the fingerprint of its state. */
export interface KeyDigest extends RecordName {
  readonly fingerprint: Uint8Array;
}

export interface Difference {
  readonly changes: readonly Change[];
  readonly wanted: readonly RecordName[];
  /** Of so many of the buckets, the first ones, all that differs is among the changes. */
  readonly answered: number;
}

/** How much a process has. It is asked by no changes and a byte behind them, and answers behind its acknowledgement: earlier builds look at neither. */
export interface DataSize {
  readonly keys: number;
  readonly bytes: number;
  /** As far as it knows, nobody has much more. */
  readonly isWhole: boolean;
}

export const SIZE_REQUEST: Uint8Array = Uint8Array.of(0, 1);

export function sizeResponse({ keys, bytes, isWhole }: DataSize): Uint8Array {
  const writer = new ByteWriter(24);
  writer.raw(new Uint8Array(ACKNOWLEDGEMENT_BYTES));
  writer.uint(keys);
  writer.uint(bytes);
  writer.boolean(isWhole);
  return writer.take();
}

/** Undefined for a bare acknowledgement. */
export function readDataSize(answer: Uint8Array): DataSize | undefined {
  if (answer.length <= ACKNOWLEDGEMENT_BYTES) return undefined;
  const reader = new ByteReader(answer.subarray(ACKNOWLEDGEMENT_BYTES));
  return { keys: reader.uint(), bytes: reader.uint(), isWhole: reader.boolean() };
}

const ACKNOWLEDGEMENT_BYTES = 2;

export function writeChanges(changes: readonly Change[], writer: ByteWriter): void {
  writer.uint(changes.length);
  for (const { namespace, kind, key, state } of changes) {
    writer.text(namespace);
    writer.u8(KIND_NAMES.indexOf(kind));
    writer.text(key);
    writer.bytes(state);
  }
}

export function readChanges(reader: ByteReader): Change[] {
  return Array.from({ length: reader.count(4) }, () => {
    const namespace = reader.text();
    const kind = KIND_NAMES[reader.u8()];
    if (kind === undefined) throw new BytesError('a data type that this release does not know', 0);
    return { namespace, kind, key: reader.text(), state: reader.bytes() };
  });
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

/** How two replicas find out in what they differ, and settle it: hash trees first, then the keys of the buckets that differ, then what one of them lacks. */
import { type ByteReader, ByteWriter } from '@quorate/patterns/base';
import { MerkleDiff, sameBytes } from '@quorate/patterns/integrity';
import { hashKey } from '@quorate/patterns/partitioning';
import { type Entry, nameOf, type RecordName } from '../records/entry.ts';
import { type Change, changeOf, type Records } from '../records/records.ts';
import {
  type Difference,
  type KeyDigest,
  Question,
  readBuckets,
  readDifference,
  writeBuckets,
  writeChanges,
} from './codec.ts';

/** States in one message, but one that is larger goes too, and so does the rest of a bucket. */
const MESSAGE_BYTES = 1 << 20;

/** Parts of the tree, where much differs. */
const STRETCHES = 16;
/** Of the states in a bucket, on average, from which it costs less to look at its hash again than to list its keys. */
const HEAVY_BYTES = 2048;

/** What comes of changes that were sent to somebody, as one byte. */
export const MergeResult = { refused: 0, known: 1, new: 2 } as const;

/** The other one. */
export interface SyncPeer {
  /** Tells this comparison from those with others. */
  readonly name?: string;
  ask(question: number, payload: Uint8Array): Promise<Uint8Array>;
  /** It has not taken all that it was given. */
  refused?(): void;
}

/**
 * Goes through all buckets once, `bucketsMax` at a time; `take` merges what comes. Afterwards each has all that the other one had when this began. Resolves with whether somebody
 * has learned something.
 */
export async function settle(
  records: Records,
  other: SyncPeer,
  take: (changes: readonly Change[]) => number,
  bucketsMax: number,
): Promise<boolean> {
  let isNew = false;
  /** Resolves with where to go on. */
  const round = async (from: number, to: number): Promise<number> => {
    const { buckets, next } = await differing(records, other, { from, to, bucketsMax });
    if (buckets.length === 0) return next;
    const writer = new ByteWriter(1024);
    writeBuckets(buckets, listedIn(records, buckets), writer);
    const { changes, wanted, answered } = readDifference(await other.ask(Question.buckets, writer.take()));
    if (take(changes) === MergeResult.new) isNew = true;
    if (await give(records, wanted, other)) isNew = true;
    return buckets[Math.max(1, answered)] ?? next;
  };
  for (const [from, to] of stretchesFrom(await round(0, records.buckets), records.buckets, other.name ?? ''))
    for (let at = from; at < to; ) at = await round(at, to);
  return isNew;
}

/** What is left of a tree. Where nearly all differs, in another order for each: a process that has just come would else fetch the same keys from all others at once. */
function stretchesFrom(first: number, buckets: number, name: string): [from: number, to: number][] {
  const width = buckets / STRETCHES;
  if (first >= width) return [[first, buckets]];
  return Array.from({ length: STRETCHES }, (_, at) => ({ at, lot: hashKey(name, at) }))
    .sort((a, b) => a.lot - b.lot)
    .map(({ at }) => [Math.max(first, at * width), (at + 1) * width]);
}

interface Stretch {
  readonly from: number;
  readonly to: number;
  readonly bucketsMax: number;
}

interface Found {
  readonly buckets: readonly number[];
  /** The first that was not looked at. */
  readonly next: number;
}

/** Most of those that differ while keys are written do so only for a change that is on its way. One that was equal at either look lacks nothing of what was there before both. */
async function differing(records: Records, other: SyncPeer, stretch: Stretch): Promise<Found> {
  const first = await look(records, other, stretch);
  if (first.buckets.length === 0 || records.bytes < records.buckets * HEAVY_BYTES) return first;
  const second = await look(records, other, { ...stretch, to: first.next });
  return { buckets: second.buckets.filter((bucket) => first.buckets.includes(bucket)), next: second.next };
}

async function look(records: Records, other: SyncPeer, { from, to, bucketsMax }: Stretch): Promise<Found> {
  const diff = new MerkleDiff(records.tree, { bucketsMax, from });
  for (let question = diff.question; question !== undefined; question = diff.question) {
    const answer = await other.ask(Question.hashes, question);
    void records.tree;
    diff.accept(answer);
  }
  return { buckets: diff.buckets.filter((bucket) => bucket < to), next: Math.min(diff.next ?? to, to) };
}

/** Whether any was new there. */
async function give(records: Records, wanted: readonly RecordName[], other: SyncPeer): Promise<boolean> {
  let isNew = false;
  for (const part of messagesOf(wanted.flatMap((name) => records.find(name) ?? []))) {
    const given = new ByteWriter(1024);
    writeChanges(part, given);
    const [taken] = await other.ask(Question.changes, given.take());
    if (taken === MergeResult.refused) other.refused?.();
    isNew ||= taken === MergeResult.new;
  }
  return isNew;
}

/** The answer to `Question.buckets`. */
export function diffBuckets(records: Records, reader: ByteReader): Difference {
  const { buckets, listed } = readBuckets(reader);
  void records.tree;
  const theirs = new Map(listed.map((each) => [nameOf(each), each]));
  const changes: Change[] = [];
  let [bytes, answered] = [0, 0];
  for (const bucket of buckets) {
    const hasRoom = bytes <= MESSAGE_BYTES;
    for (const entry of records.bucket(bucket)) {
      const there = theirs.get(nameOf(entry));
      if (there !== undefined && sameBytes(there.fingerprint, entry.fingerprint!)) theirs.delete(nameOf(entry));
      else if (hasRoom) {
        const change = changeOf(entry);
        bytes += change.state.length;
        changes.push(change);
      }
    }
    if (hasRoom) answered += 1;
  }
  const wanted = [...theirs.values()].map(({ namespace, key }) => ({ namespace, key }));
  return { changes, wanted, answered };
}

/** States in messages of a size that does not hold up others. */
export function* messagesOf(entries: Iterable<Entry>): Generator<Change[]> {
  let part: Change[] = [];
  let bytes = 0;
  for (const entry of entries) {
    const change = changeOf(entry);
    if (bytes > 0 && bytes + change.state.length > MESSAGE_BYTES) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(change);
    bytes += change.state.length;
  }
  if (part.length > 0) yield part;
}

/** What is in some buckets. The tree must be up to date. */
function listedIn(records: Records, buckets: readonly number[]): KeyDigest[] {
  void records.tree;
  return buckets.flatMap((bucket) =>
    [...records.bucket(bucket)].map(({ namespace, key, fingerprint }) => ({
      namespace,
      key,
      fingerprint: fingerprint!,
    })),
  );
}

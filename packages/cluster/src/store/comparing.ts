/** How two replicas find out in what they differ, and settle it: hash trees first, then the keys of the buckets that differ, then what one of them lacks. */
import { type ByteReader, ByteWriter } from '@quorate/patterns/base';
import { MerkleDiff, sameBytes } from '@quorate/patterns/integrity';
import {
  type Difference,
  type Listed,
  Question,
  readBuckets,
  readDifference,
  writeBuckets,
  writeChanges,
} from './codec.ts';
import { type Entry, nameOf, type RecordName } from './entry.ts';
import { type Change, changeOf, type Records } from './records.ts';

/** States in one message, but one that is larger goes too, and so does the rest of a bucket. */
const MESSAGE_BYTES = 1 << 20;

/** What comes of changes that were sent to somebody, as one byte. */
export const Taken = { refused: 0, known: 1, new: 2 } as const;

/** The other one. */
export interface Counterpart {
  ask(question: number, payload: Uint8Array): Promise<Uint8Array>;
}

/**
 * Goes through all buckets once, `bucketsMax` at a time; `take` merges what comes. Afterwards each has all that the other one had when this began. Resolves with whether somebody
 * has learned something.
 */
export async function settle(
  records: Records,
  other: Counterpart,
  take: (changes: readonly Change[]) => number,
  bucketsMax: number,
): Promise<boolean> {
  let isNew = false;
  for (let from: number | undefined = 0; from !== undefined; ) {
    const diff: MerkleDiff = new MerkleDiff(records.tree, { bucketsMax, from });
    for (let question = diff.question; question !== undefined; question = diff.question) {
      const answer = await other.ask(Question.hashes, question);
      void records.tree;
      diff.accept(answer);
    }
    from = diff.next;
    if (diff.buckets.length === 0) continue;
    const writer = new ByteWriter(1024);
    writeBuckets(diff.buckets, listedIn(records, diff.buckets), writer);
    const { changes, wanted, answered } = readDifference(await other.ask(Question.buckets, writer.take()));
    if (take(changes) === Taken.new) isNew = true;
    if (await give(records, wanted, other)) isNew = true;
    from = diff.buckets[Math.max(1, answered)] ?? from;
  }
  return isNew;
}

/** Whether any was new there. */
async function give(records: Records, wanted: readonly RecordName[], other: Counterpart): Promise<boolean> {
  let isNew = false;
  for (const part of partsOf(wanted.flatMap((name) => records.find(name) ?? []))) {
    const given = new ByteWriter(1024);
    writeChanges(part, given);
    const [taken] = await other.ask(Question.changes, given.take());
    isNew ||= taken === Taken.new;
  }
  return isNew;
}

/** The answer to `Question.buckets`. */
export function differenceFrom(records: Records, reader: ByteReader): Difference {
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
export function* partsOf(entries: Iterable<Entry>): Generator<Change[]> {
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
function listedIn(records: Records, buckets: readonly number[]): Listed[] {
  void records.tree;
  return buckets.flatMap((bucket) =>
    [...records.bucket(bucket)].map(({ namespace, key, fingerprint }) => ({
      namespace,
      key,
      fingerprint: fingerprint!,
    })),
  );
}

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
import type { Entry, RecordName } from './entry.ts';
import { type Change, changeOf, type Records } from './records.ts';

/** States in one message, but one that is larger goes too. */
const MESSAGE_BYTES = 1 << 20;

/** What comes of changes that were sent to somebody, as one byte. */
export const Taken = { refused: 0, known: 1, new: 2 } as const;

/** The other one. */
export interface Counterpart {
  ask(question: number, payload: Uint8Array): Promise<Uint8Array>;
}

export interface Settled {
  /** Somebody has learned something. */
  readonly isNew: boolean;
  /** All that the other one had when this began is here now. */
  readonly isWhole: boolean;
}

/** One comparison of at most `bucketsMax` buckets, and what follows from it. `take` merges what comes. */
export async function settle(
  records: Records,
  other: Counterpart,
  take: (changes: readonly Change[]) => number,
  bucketsMax: number,
): Promise<Settled> {
  const diff = new MerkleDiff(records.tree, { bucketsMax });
  for (let question = diff.question; question !== undefined; question = diff.question) {
    void records.tree;
    diff.accept(await other.ask(Question.hashes, question));
  }
  if (diff.buckets.length === 0) return { isNew: false, isWhole: true };
  const writer = new ByteWriter(1024);
  writeBuckets(diff.buckets, listedIn(records, diff.buckets), writer);
  const { changes, wanted } = readDifference(await other.ask(Question.buckets, writer.take()));
  let isNew = take(changes) === Taken.new;
  for (const part of partsOf(wanted.flatMap((name) => records.find(name) ?? []))) {
    const given = new ByteWriter(1024);
    writeChanges(part, given);
    const [taken] = await other.ask(Question.changes, given.take());
    isNew ||= taken === Taken.new;
  }
  return { isNew, isWhole: !diff.capped && !isFull(changes) };
}

/** The answer to `Question.buckets`. */
export function differenceFrom(records: Records, reader: ByteReader): Difference {
  const { buckets, listed } = readBuckets(reader);
  void records.tree;
  const theirs = new Map(listed.map((each) => [nameOf(each), each]));
  const changes: Change[] = [];
  let bytes = 0;
  for (const bucket of buckets)
    for (const entry of records.bucket(bucket)) {
      const there = theirs.get(nameOf(entry));
      if (there !== undefined && sameBytes(there.fingerprint, entry.fingerprint!)) {
        theirs.delete(nameOf(entry));
        continue;
      }
      if (bytes > MESSAGE_BYTES) continue;
      const change = changeOf(entry);
      bytes += change.state.length;
      changes.push(change);
    }
  const wanted = [...theirs.values()].map(({ namespace, key }) => ({ namespace, key }));
  return { changes, wanted };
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

/** Whether the other one may have held something back. */
function isFull(changes: readonly Change[]): boolean {
  return changes.reduce((sum, { state }) => sum + state.length, 0) > MESSAGE_BYTES;
}

export const nameOf = ({ namespace, key }: RecordName): string => `${namespace.length}:${namespace}${key}`;

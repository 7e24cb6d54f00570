/**
 * Merkle-tree anti-entropy between two replicas (Dynamo, section 4.7). The initiator works through the tree in rounds.
 * In each round it:
 *
 * 1. compares hashes to find buckets that differ;
 * 2. copies those that one side mostly lacks (see `bulk-copy.ts`);
 * 3. lists the keys and fingerprints of the rest, and exchanges the states that differ.
 */
import { type ByteReader, ByteWriter } from '@quorate/patterns/base';
import { MerkleDiff, sameBytes } from '@quorate/patterns/integrity';
import { hashKey } from '@quorate/patterns/partitioning';
import { type Entry, nameOf, type RecordName } from '../records/entry.ts';
import { type Change, changeOf, type Records } from '../records/records.ts';
import { copyInBulk, type Merge, serveBulkCopy } from './bulk-copy.ts';
import {
  difference,
  type KeyDigest,
  MergeResult,
  readBuckets,
  readDifference,
  SyncRequest,
  writeBuckets,
  writeChanges,
} from './codec.ts';

/** Limits on the states in one message, so that merging it takes about 20 ms. One key or bucket may exceed them. */
const MESSAGE_BYTES = 1 << 20;
const MESSAGE_KEYS = 1000;
/** A request lists no further buckets once it has this many keys. */
const LISTED_KEYS = 5000;
/** Most of the tree is assumed to differ if the first round covers less than this fraction of it. */
const FIRST_ROUND_MIN = 1 / 16;
/** The number of ranges into which the tree is then split. With more, concurrent passes meet in one less often. */
const RANGES_MAX = 64;
/** The limit of bulk copies per round. */
const BULK_COPIES_MAX = 3;
/** Above this average bucket size, comparing a bucket's hash a second time is cheaper than listing its keys. */
const HEAVY_BUCKET_BYTES = 2048;

/** The other replica. */
export interface SyncPeer {
  /** Seeds the order in which ranges are visited. It should differ for each pair of replicas. */
  readonly name?: string;
  ask(request: number, payload: Uint8Array): Promise<Uint8Array>;
  /** Called when the peer rejects some of the data that it was sent. */
  refused?(): void;
}

interface BucketRange {
  readonly from: number;
  readonly to: number;
}

interface DifferingBuckets {
  readonly buckets: readonly number[];
  /** The first bucket that was not examined. */
  readonly next: number;
}

/**
 * Makes one pass over all buckets, at most `bucketsMax` per round, and passes received data to `merge`. Afterwards each
 * replica has everything that the other had at the start. Resolves with whether either received anything new.
 */
export function settle(records: Records, peer: SyncPeer, merge: Merge, bucketsMax: number): Promise<boolean> {
  return new Pass(records, peer, merge, bucketsMax).run();
}

class Pass {
  readonly #records: Records;
  readonly #peer: SyncPeer;
  readonly #merge: Merge;
  readonly #bucketsMax: number;
  #peerSupportsBulk = true;
  #foundNew = false;

  constructor(records: Records, peer: SyncPeer, merge: Merge, bucketsMax: number) {
    this.#records = records;
    this.#peer = peer;
    this.#merge = merge;
    this.#bucketsMax = bucketsMax;
  }

  async run(): Promise<boolean> {
    const { buckets } = this.#records;
    const first = await this.#round({ from: 0, to: buckets });
    for (const { from, to } of remainingRanges(first, buckets, this.#peer.name ?? ''))
      for (let at = from; at < to;) at = await this.#round({ from: at, to });
    return this.#foundNew;
  }

  /** Resolves with the bucket at which to continue. */
  async #round(range: BucketRange): Promise<number> {
    let found = await this.#findDiffering(range);
    // During a copy, either side may receive further buckets from a third replica.
    for (let copies = 0; copies < BULK_COPIES_MAX && (await this.#copyInBulk(found.buckets)); copies++)
      found = await this.#findDiffering({ from: range.from, to: found.next });
    const { buckets, next } = found;
    if (buckets.length === 0) return next;
    const { count, digests } = listDigests(this.#records, buckets);
    const writer = new ByteWriter(1024);
    writeBuckets(buckets.slice(0, count), digests, writer);
    const { changes, wanted, answered } = readDifference(await this.#peer.ask(SyncRequest.buckets, writer.take()));
    if (this.#merge(changes) === MergeResult.new) this.#foundNew = true;
    await this.#send(wanted);
    return buckets[Math.max(1, answered)] ?? next;
  }

  /** Resolves with whether anything was copied. */
  async #copyInBulk(buckets: readonly number[]): Promise<boolean> {
    if (buckets.length === 0 || !this.#peerSupportsBulk) return false;
    const send = (request: Uint8Array): Promise<Uint8Array> => this.#peer.ask(SyncRequest.buckets, request);
    const outcome = await copyInBulk(this.#records, buckets, send, this.#merge);
    this.#peerSupportsBulk = outcome !== undefined;
    for (const result of outcome?.sent ?? []) this.#notePeerResult(result);
    if (outcome?.received.includes(MergeResult.new) === true) this.#foundNew = true;
    return outcome?.hasCopied === true;
  }

  /**
   * Under write load, most buckets differ only because a change is in flight. A bucket that was equal in either of two
   * comparisons lacks nothing that was written before both.
   */
  async #findDiffering(range: BucketRange): Promise<DifferingBuckets> {
    const first = await this.#compareHashes(range);
    if (first.buckets.length === 0 || this.#records.bytes < this.#records.buckets * HEAVY_BUCKET_BYTES) return first;
    const second = await this.#compareHashes({ from: range.from, to: first.next });
    return { buckets: second.buckets.filter((bucket) => first.buckets.includes(bucket)), next: second.next };
  }

  async #compareHashes({ from, to }: BucketRange): Promise<DifferingBuckets> {
    const diff = new MerkleDiff(this.#records.tree, { bucketsMax: this.#bucketsMax, from });
    for (let request = diff.question; request !== undefined; request = diff.question) {
      const response = await this.#peer.ask(SyncRequest.hashes, request);
      void this.#records.tree;
      diff.accept(response);
    }
    return { buckets: diff.buckets.filter((bucket) => bucket < to), next: Math.min(diff.next ?? to, to) };
  }

  async #send(wanted: readonly RecordName[]): Promise<void> {
    for (const changes of messagesOf(wanted.flatMap((name) => this.#records.find(name) ?? []))) {
      const writer = new ByteWriter(1024);
      writeChanges(changes, writer);
      const [result] = await this.#peer.ask(SyncRequest.changes, writer.take());
      this.#notePeerResult(result);
    }
  }

  #notePeerResult(result: number | undefined): void {
    if (result === MergeResult.refused) this.#peer.refused?.();
    if (result === MergeResult.new) this.#foundNew = true;
  }
}

/**
 * Splits the rest of the tree into ranges. If the first round got nowhere, nearly everything differs. The order then
 * depends on `seed`, so that a joining process does not fetch the same keys from all its peers at the same time.
 */
function remainingRanges(first: number, buckets: number, seed: string): BucketRange[] {
  if (first >= buckets * FIRST_ROUND_MIN) return [{ from: first, to: buckets }];
  const length = Math.min(RANGES_MAX, buckets);
  const width = buckets / length;
  return Array.from({ length }, (_, at) => ({ at, rank: hashKey(seed, at) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ at }) => ({ from: Math.max(first, at * width), to: (at + 1) * width }));
}

/** Serves a `buckets` request. `merge` receives the data that a bulk copy pushes. */
export function serveBuckets(records: Records, request: ByteReader, merge: Merge): Uint8Array {
  const { buckets, listed } = readBuckets(request);
  if (buckets.length === 0 && request.remaining > 0) return serveBulkCopy(records, request, merge);
  void records.tree;
  const theirs = new Map(listed.map((each) => [nameOf(each), each]));
  const changes: Change[] = [];
  let [bytes, answered] = [0, 0];
  for (const bucket of buckets) {
    const hasRoom = bytes <= MESSAGE_BYTES && changes.length < MESSAGE_KEYS;
    if (!hasRoom && theirs.size === 0) break;
    for (const entry of records.bucket(bucket)) {
      const name = nameOf(entry);
      const digest = theirs.get(name);
      if (digest !== undefined && sameBytes(digest.fingerprint, entry.fingerprint!)) theirs.delete(name);
      else if (hasRoom) {
        const change = changeOf(entry);
        bytes += change.state.length;
        changes.push(change);
      }
    }
    if (hasRoom) answered += 1;
  }
  const wanted = [...theirs.values()].map(({ namespace, key }) => ({ namespace, key }));
  return difference({ changes, wanted, answered });
}

/** Splits the states of the entries into messages that are small enough not to delay other work. */
export function* messagesOf(entries: Iterable<Entry>): Generator<Change[]> {
  let message: Change[] = [];
  let bytes = 0;
  for (const entry of entries) {
    const change = changeOf(entry);
    if (message.length === MESSAGE_KEYS || (bytes > 0 && bytes + change.state.length > MESSAGE_BYTES)) {
      yield message;
      message = [];
      bytes = 0;
    }
    message.push(change);
    bytes += change.state.length;
  }
  if (message.length > 0) yield message;
}

/** Lists the keys of the first `count` buckets, where `count` is at least one. */
function listDigests(records: Records, buckets: readonly number[]): { count: number; digests: KeyDigest[] } {
  void records.tree;
  const digests: KeyDigest[] = [];
  let count = 0;
  while (count < buckets.length && digests.length < LISTED_KEYS)
    for (const { namespace, key, fingerprint } of records.bucket(buckets[count++]!))
      digests.push({ namespace, key, fingerprint: fingerprint! });
  return { count, digests };
}

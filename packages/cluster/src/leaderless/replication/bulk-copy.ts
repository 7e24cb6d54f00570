/**
 * The first phase of anti-entropy. If one replica has most of a bucket's keys and the other has few, as when a process
 * joins, the bucket is copied whole and in packed form. That is about twenty times cheaper than listing and merging its
 * keys.
 *
 * The messages extend a `buckets` request that names no buckets. Release 0.1 ignores the extension and replies with an
 * empty difference, which tells the initiator to do without this phase.
 *
 *     request:   0 0     { bucket, key count }*   updates
 *     response:  0 0 0   merge result   key count*   buckets covered   updates
 */
import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { isBlock, type Records, type Update } from '../records/records.ts';
import { MergeResult, readUpdates, writeUpdates } from './codec.ts';

const EMPTY_REQUEST: Uint8Array = Uint8Array.of(0, 0);
const EMPTY_RESPONSE: Uint8Array = Uint8Array.of(0, 0, 0);
/** Fewer keys than this are left to the key-by-key phase. */
const KEYS_MIN = 256;
/** A message ends with the bucket that reaches either limit. */
const MESSAGE_BYTES = 1024 * 1024;
const MESSAGE_COST = 3000;
/** The cost of merging a change, relative to storing a packed key. */
const CHANGE_COST = 4;

export type Merge = (updates: readonly Update[]) => number;

interface BucketSize {
  readonly bucket: number;
  readonly keys: number;
}

export interface BulkRequest {
  readonly sizes: readonly BucketSize[];
  readonly updates: readonly Update[];
}

export interface BulkResponse {
  /** The {@link MergeResult} for the request's updates. */
  readonly result: number;
  /** The responder's key count for each requested bucket. */
  readonly counts: readonly number[];
  /** `updates` has all that the responder will send for this many of the requested buckets. */
  readonly covered: number;
  readonly updates: readonly Update[];
}

export interface BulkOutcome {
  readonly hasCopied: boolean;
  /** The {@link MergeResult} of each message that the peer received, and of each that it sent. */
  readonly sent: readonly number[];
  readonly received: readonly number[];
}

/** Copies lopsided buckets in both directions. Resolves with undefined if the peer does not support it. */
export async function copyInBulk(
  records: Records,
  buckets: readonly number[],
  send: (request: Uint8Array) => Promise<Uint8Array>,
  merge: Merge,
): Promise<BulkOutcome | undefined> {
  const [sent, received]: [number[], number[]] = [[], []];
  let toPush: readonly number[] | undefined;
  for (let rest = buckets; rest.length > 0;) {
    const sizes = sizesOf(records, rest);
    const response = readBulkResponse(await send(bulkRequest({ sizes, updates: [] })));
    if (response === undefined) return undefined;
    toPush ??= lopsided(sizes, response.counts);
    if (response.updates.length > 0) received.push(merge(response.updates));
    rest = rest.slice(Math.max(1, response.covered));
  }
  for (let rest = toPush ?? []; rest.length > 0;) {
    const { updates, covered } = exportMessage(records, rest);
    // Ask for the counts again, because other replicas may be sending the same buckets.
    const sizes = sizesOf(records, rest.slice(covered));
    const response = readBulkResponse(await send(bulkRequest({ sizes, updates })));
    sent.push(response?.result ?? MergeResult.refused);
    if (response !== undefined && response.updates.length > 0) received.push(merge(response.updates));
    rest = sizes.filter(({ keys }, at) => isLopsided(keys, response?.counts[at])).map(({ bucket }) => bucket);
  }
  return { hasCopied: sent.length + received.length > 0, sent, received };
}

/** Serves the extension of a `buckets` request. */
export function serveBulkCopy(records: Records, extension: ByteReader, merge: Merge): Uint8Array {
  const { sizes, updates: pushed } = readBulkRequest(extension, records.buckets);
  const result = pushed.length === 0 ? MergeResult.known : merge(pushed);
  const own = sizes.map(({ bucket }) => ({ bucket, keys: records.countIn(bucket) }));
  const toSend = lopsided(
    own,
    sizes.map(({ keys }) => keys),
  );
  const { updates, covered: exported } = exportMessage(records, toSend);
  const covered = exported === toSend.length ? own.length : own.findIndex(({ bucket }) => bucket === toSend[exported]);
  return bulkResponse({ result, counts: own.map(({ keys }) => keys), covered, updates });
}

function sizesOf(records: Records, buckets: readonly number[]): BucketSize[] {
  return buckets.map((bucket) => ({ bucket, keys: records.countIn(bucket) }));
}

const isLopsided = (keys: number, peerKeys: number = keys): boolean => keys > 2 * peerKeys;

/** Returns the buckets in which this replica has more than twice as many keys as the peer, if they are worth it. */
function lopsided(own: readonly BucketSize[], peerCounts: readonly number[]): number[] {
  const found = own.filter(({ keys }, at) => isLopsided(keys, peerCounts[at]));
  return found.reduce((sum, { keys }) => sum + keys, 0) < KEYS_MIN ? [] : found.map(({ bucket }) => bucket);
}

/** Exports as many of the buckets as fit into one message, and at least one. */
function exportMessage(records: Records, buckets: readonly number[]): { updates: Update[]; covered: number } {
  const updates: Update[] = [];
  let [bytes, cost, covered] = [0, 0, 0];
  while (covered < buckets.length && bytes < MESSAGE_BYTES && cost < MESSAGE_COST)
    for (const update of records.exportBucket(buckets[covered++]!)) {
      updates.push(update);
      bytes += (isBlock(update) ? update.records : update.state).length;
      cost += isBlock(update) ? update.count : CHANGE_COST;
    }
  return { updates, covered };
}

export function bulkRequest({ sizes, updates }: BulkRequest): Uint8Array {
  const writer = writerFor(updates);
  writer.raw(EMPTY_REQUEST);
  writer.uint(sizes.length);
  for (const { bucket, keys } of sizes) {
    writer.uint(bucket);
    writer.uint(keys);
  }
  writeUpdates(updates, writer);
  return writer.take();
}

/** Reads what follows the empty `buckets` request. Throws `BytesError`. */
export function readBulkRequest(reader: ByteReader, buckets: number): BulkRequest {
  const sizes = Array.from({ length: reader.atLeast(reader.uint(buckets), 2) }, () => ({
    bucket: reader.uint(buckets - 1),
    keys: reader.uint(),
  }));
  return { sizes, updates: readUpdates(reader) };
}

export function bulkResponse({ result, counts, covered, updates }: BulkResponse): Uint8Array {
  const writer = writerFor(updates);
  writer.raw(EMPTY_RESPONSE);
  writer.u8(result);
  writer.uint(counts.length);
  for (const count of counts) writer.uint(count);
  writer.uint(covered);
  writeUpdates(updates, writer);
  return writer.take();
}

/** Returns undefined for the reply of a peer that ignored the extension. Throws `BytesError`. */
export function readBulkResponse(bytes: Uint8Array): BulkResponse | undefined {
  const reader = new ByteReader(bytes);
  reader.skip(EMPTY_RESPONSE.length);
  if (reader.remaining === 0) return undefined;
  const result = reader.u8();
  const counts = Array.from({ length: reader.count() }, () => reader.uint());
  return { result, counts, covered: reader.uint(), updates: readUpdates(reader) };
}

function writerFor(updates: readonly Update[]): ByteWriter {
  return new ByteWriter(
    updates.reduce((sum, each) => sum + (isBlock(each) ? each.records : each.state).length + 64, 512),
  );
}

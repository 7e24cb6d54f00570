/**
 * The CRDT stores' part of a backup. It holds the states of the keys, but not which process stored them, so it can be
 * restored at any address.
 *
 * A page is the format of the store's files, `replicas` and the partition (both 0 for fully replicated data), and lists
 * of updates.
 */
import type { ByteReader } from '@quorate/patterns/base';
import { CoreError } from '../protocol/errors.ts';
import { beginPart, type ReadMode, readInto } from './disk/content.ts';
import type { DiskEnv } from './disk/opening.ts';
import { piecesOf, replay, storedUpdates } from './disk/replicated-data.ts';
import { isAboutShares } from './disk/shares.ts';
import { StoreDisk } from './disk/store-disk.ts';
import type { Host } from './host.ts';
import type { Place } from './partitions/placement/placement.ts';
import { GONE, PLACEMENTS, PRESENCE, type Records } from './records/records.ts';
import { writeUpdates } from './replication/codec.ts';

const PAGE_BYTES = 128 * 1024;
const EVERYWHERE: Place = { replicas: 0, partition: 0 };
/** A comparison fails if its peer stops meanwhile. The next one leaves that peer out. */
const COMPARISONS_MAX = 3;

/** Yields every write that the reachable processes had acknowledged before the first page was requested. */
export async function* backUpStores(host: Host): AsyncGenerator<Uint8Array, void> {
  const { completeness, replicator, records } = host;
  const unavailable = (why: string): CoreError => new CoreError('unavailable', why, { retryable: true });
  for (let attempt = 1; !(await replicator.compareWithAll()); attempt++) {
    if (attempt === COMPARISONS_MAX) throw unavailable('a connected process does not send its data');
  }
  if (!completeness.isReadable) throw unavailable(completeness.obstacle);
  yield* pagesOf(records, EVERYWHERE);
  if (host.partitionFigures === undefined && records.namespace(PLACEMENTS, 'register').size === 0) return;
  const { copier } = host.partitions;
  for (const place of copier.places) yield* pagesOf(await copier.copy(place), place);
}

function* pagesOf(records: Records, { replicas, partition }: Place): Generator<Uint8Array, void> {
  const isData = (name: string): boolean => name !== GONE && name !== PRESENCE && !isAboutShares(name);
  // Tombstones come first. A later one could cancel a saved write whose successor was not saved.
  const pieces = [(name: string) => name === GONE, isData].map((includes) => piecesOf(records, writeUpdates, includes));
  const begin = (): ReturnType<typeof beginPart> => {
    const writer = beginPart();
    writer.uint(replicas);
    writer.uint(partition);
    return writer;
  };
  let page = begin();
  const emptyBytes = page.length;
  for (const each of pieces) {
    for (const piece of each) {
      piece(page);
      if (page.length < PAGE_BYTES) continue;
      yield page.take();
      page = begin();
    }
  }
  if (page.length > emptyBytes) yield page.take();
}

/**
 * Writes a backup's pages to a new directory. The process that starts there has every partition, and hands over those
 * that are assigned to others.
 */
export async function restoreStores(
  env: DiskEnv,
  { cluster, path }: { readonly cluster: string; readonly path: string },
  pages: AsyncIterable<Uint8Array>,
): Promise<void> {
  await using disk = await StoreDisk.open(env, { cluster, directories: [path] });
  const read = (from: ByteReader, mode: ReadMode): void => {
    const place = { replicas: from.uint(), partition: from.uint() };
    const records = place.replicas === 0 ? disk.records : disk.shares.hold(place).records;
    while (from.remaining > 0) replay(records, storedUpdates(from, mode), mode);
    records.takeCorrections();
  };
  for await (const page of pages) {
    readInto({ read }, page, false);
    await Promise.all([disk.written(), disk.shares.written()]);
  }
}

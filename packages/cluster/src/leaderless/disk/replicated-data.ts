/** The on-disk form of the stores that every process replicates. */
import type { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { GroupId } from '../../storage/index.ts';
import type { Records, Update } from '../records/records.ts';
import { readChanges, readUpdates, writeUpdates } from '../replication/codec.ts';
import type { Content, ReadMode, Write } from './content.ts';

export const REPLICATED_GROUP: GroupId = GroupId.of(1);

export class ReplicatedData implements Content {
  readonly group: GroupId = REPLICATED_GROUP;
  readonly #records: Records;
  readonly #isDurable: (namespace: string) => boolean;

  constructor(records: Records, isDurable: (namespace: string) => boolean) {
    this.#records = records;
    this.#isDurable = isDurable;
  }

  read(from: ByteReader, mode: ReadMode): void {
    while (from.remaining > 0) replay(this.#records, storedUpdates(from, mode), mode);
    // The outdated writes came from this process's own history, so there is no peer to correct.
    this.#records.takeCorrections();
  }

  pieces(): Iterable<Write> {
    return piecesOf(this.#records, writeUpdates, this.#isDurable);
  }
}

/** Reads one list of updates in either format. */
export function storedUpdates(from: ByteReader, { format }: ReadMode): Update[] {
  return format === 1 ? readChanges(from) : readUpdates(from);
}

export function replay(records: Records, updates: readonly Update[], { isComplete }: ReadMode): void {
  for (const update of updates)
    if (isComplete) records.restore(update);
    else records.receive(update);
}

/** Yields one piece per bucket. Each piece reads its bucket when it is written. */
export function* piecesOf(
  records: Records,
  write: (updates: readonly Update[], to: ByteWriter) => void,
  includes?: (namespace: string) => boolean,
): Generator<Write> {
  for (let bucket = records.usedFrom(0); bucket < records.buckets; bucket = records.usedFrom(bucket + 1))
    yield (to) => {
      const updates = records.exportBucket(bucket, includes);
      if (updates.length > 0) write(updates, to);
    };
}

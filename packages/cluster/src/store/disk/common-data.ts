/** Of the data that all processes have, what is kept in any case. */
import type { ByteReader } from '@quorate/patterns/base';
import { GroupId } from '../../storage/index.ts';
import { changeOf, type Records } from '../records/records.ts';
import { readChanges, writeChanges } from '../replication/codec.ts';
import type { Content, Write } from './content.ts';

export const COMMON: Pick<Content, 'group' | 'version'> = { group: GroupId.of(1), version: 1 };

export class ReplicatedData implements Content {
  readonly group: GroupId = COMMON.group;
  readonly version: number = COMMON.version;
  readonly #records: Records;
  readonly #isKept: (namespace: string) => boolean;

  constructor(records: Records, isKept: (namespace: string) => boolean) {
    this.#records = records;
    this.#isKept = isKept;
  }

  read(from: ByteReader): void {
    while (from.remaining > 0) for (const change of readChanges(from)) this.#records.receive(change);
    // It is this process's own past that knew less.
    this.#records.takeCorrections();
  }

  pieces(): Iterable<Write> {
    return piecesOf(this.#records, (change, to) => {
      if (this.#isKept(change.namespace)) writeChanges([changeOf(change)], to);
    });
  }
}

/** Bucket by bucket: a key that is looked at is as it is now. */
export function* piecesOf(
  records: Records,
  write: (entry: Parameters<typeof changeOf>[0], to: Parameters<Write>[0]) => void,
): Generator<Write> {
  for (let bucket = records.usedFrom(0); bucket < records.buckets; bucket = records.usedFrom(bucket + 1))
    yield (to) => {
      for (const entry of records.bucket(bucket)) write(entry, to);
    };
}

/** The types of the partitioned stores. They are fully replicated, because most nodes hold no key of a small store. */
import type { DataHost } from '../../data-host.ts';
import type { KindName } from '../../records/kinds.ts';
import { TYPES } from '../../records/records.ts';
import { MetadataMap } from './metadata-map.ts';

export class StoreTypes {
  readonly #notes: MetadataMap;

  constructor(host: DataHost) {
    this.#notes = new MetadataMap(host, TYPES);
  }

  /** Empty before the store's first write. Has several entries if nodes concurrently wrote it with different types. */
  of(replicas: number, store: string): KindName[] {
    return this.#notes.all(`${replicas}/${store}`) as KindName[];
  }

  /** Records the type, unless the store already has one. */
  note(replicas: number, store: string, kind: KindName): void {
    if (this.of(replicas, store).length === 0) this.#notes.set(`${replicas}/${store}`, kind);
  }
}

/** Of which type the stores with `replicas` are. All processes are told: while a store has few keys, most of them keep nothing of it that would say so. */
import type { DataHost } from '../../data-host.ts';
import type { KindName } from '../../records/kinds.ts';
import { TYPES } from '../../records/records.ts';
import { MetadataMap } from './metadata-map.ts';

export class StoreTypes {
  readonly #notes: MetadataMap;

  constructor(host: DataHost) {
    this.#notes = new MetadataMap(host, TYPES);
  }

  /** None before its first write; several when processes that did not know of each other's have begun it with different ones. */
  of(replicas: number, store: string): KindName[] {
    return this.#notes.all(`${replicas}/${store}`) as KindName[];
  }

  /** The first one stays. */
  note(replicas: number, store: string, kind: KindName): void {
    if (this.of(replicas, store).length === 0) this.#notes.set(`${replicas}/${store}`, kind);
  }
}

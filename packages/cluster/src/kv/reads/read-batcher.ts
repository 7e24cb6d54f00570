import { Batcher } from '@quorate/env/async';
import { KV_LIMITS, type KvError, type KvScan, type KvStore } from '../store.ts';
import type { Page } from './spans.ts';

/** Combines concurrent reads into one call of the store. A read never joins a call that has already been made. */
export class ReadBatcher {
  readonly #batcher: Batcher<readonly KvScan[], readonly Page[]>;

  constructor(target: Pick<KvStore, 'read'>, defer: (task: () => void) => void) {
    this.#batcher = new Batcher({
      defer,
      sizeMax: KV_LIMITS.readEntries,
      send: async (reads) => {
        const all: KvScan[] = [];
        for (const scans of reads) for (const scan of scans) all.push(scan);
        const pages = await target.read(all);
        let end = 0;
        return reads.map(({ length }) => {
          end += length;
          return pages.slice(end - length, end);
        });
      },
      // One caller's forbidden or oversized read must not fail the others.
      isolates: (error) => ['permission-denied', 'too-large'].includes((error as KvError).code),
    });
  }

  read(scans: readonly KvScan[]): Promise<readonly Page[]> {
    let entries = 0;
    for (const { limit } of scans) entries += limit;
    return this.#batcher.add(scans, entries);
  }
}

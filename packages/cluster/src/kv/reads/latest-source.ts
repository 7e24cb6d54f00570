import type { Tasks } from '@quorate/env';
import { nextMicrotask } from '@quorate/env/async';
import type { KvStore } from '../store.ts';
import { ReadBatcher } from './read-batcher.ts';
import { type Page, pointScan, type ReadSource, type Scan, type Span, storeScan, storeSpan } from './spans.ts';

/** Reads the latest state of the store. */
export class LatestSource implements ReadSource {
  /** Returns the store, or throws `closed`. */
  readonly #open: () => KvStore;
  readonly #defer: (task: () => void) => void;
  #batcher: ReadBatcher | undefined;

  constructor(open: () => KvStore, tasks: Tasks | undefined) {
    this.#open = open;
    this.#defer = tasks === undefined ? nextMicrotask : (task) => tasks.defer(task);
  }

  get(keys: readonly string[]): Promise<readonly Page[]> {
    return this.#batch().read(keys.map(pointScan));
  }

  async scan(scan: Scan): Promise<Page> {
    return (await this.#batch().read([storeScan(scan)]))[0]!;
  }

  async count(span: Span): Promise<number> {
    const snapshot = this.#open().snapshot();
    try {
      return await snapshot.count(storeSpan(span));
    } finally {
      snapshot.close();
    }
  }

  #batch(): ReadBatcher {
    const store = this.#open();
    this.#batcher ??= new ReadBatcher(store, this.#defer);
    return this.#batcher;
  }
}

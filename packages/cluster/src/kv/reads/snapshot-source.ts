import { nextMicrotask } from '@quorate/env/async';
import { KvError, type KvStoreSnapshot } from '../store.ts';
import { ReadBatcher } from './read-batcher.ts';
import { type Page, pointScan, type ReadSource, type Scan, type Span, storeScan, storeSpan } from './spans.ts';

/** Reads from a snapshot of the store, until it is closed. */
export class SnapshotSource implements ReadSource {
  readonly #snapshot: KvStoreSnapshot;
  readonly #batcher: ReadBatcher;
  #acceptsCalls = true;

  constructor(snapshot: KvStoreSnapshot) {
    this.#snapshot = snapshot;
    this.#batcher = new ReadBatcher({ read: (scans) => this.open().read(scans) }, nextMicrotask);
  }

  get(keys: readonly string[]): Promise<readonly Page[]> {
    return this.#batcher.read(keys.map(pointScan));
  }

  async scan(scan: Scan): Promise<Page> {
    return (await this.#batcher.read([storeScan(scan)]))[0]!;
  }

  async count(span: Span): Promise<number> {
    return this.open().count(storeSpan(span));
  }

  /** Returns the store's snapshot, or throws `closed`. */
  open(): KvStoreSnapshot {
    if (this.#acceptsCalls) return this.#snapshot;
    throw new KvError('closed', 'the transaction or snapshot has ended: await all its calls inside its function');
  }

  /** Returns the store's snapshot for the last time, so that a late write fails instead of being lost. */
  beginCommit(): KvStoreSnapshot {
    const snapshot = this.open();
    this.#acceptsCalls = false;
    return snapshot;
  }

  close(): void {
    this.#acceptsCalls = false;
    this.#snapshot.close();
  }
}

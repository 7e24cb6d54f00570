import { KV_LIMITS, type KvError, type KvScan, type KvStore } from '../store.ts';
import type { Page } from './spans.ts';

interface PendingRead {
  readonly scans: readonly KvScan[];
  resolve(pages: readonly Page[]): void;
  reject(error: unknown): void;
}

export const nextMicrotask = (task: () => void): void => void Promise.resolve().then(task);

/** Combines concurrent reads into one call of the store. A read never joins a call that has already been made. */
export class ReadBatcher {
  readonly #target: Pick<KvStore, 'read'>;
  readonly #defer: (task: () => void) => void;
  #batch: PendingRead[] | undefined;
  /** The sum of the limits in `#batch`. */
  #entries = 0;

  constructor(target: Pick<KvStore, 'read'>, defer: (task: () => void) => void) {
    this.#target = target;
    this.#defer = defer;
  }

  read(scans: readonly KvScan[]): Promise<readonly Page[]> {
    let entries = 0;
    for (const { limit } of scans) entries += limit;
    const batch =
      this.#batch !== undefined && this.#entries + entries <= KV_LIMITS.readEntries ? this.#batch : this.#open();
    this.#entries += entries;
    return new Promise((resolve, reject) => batch.push({ scans, resolve, reject }));
  }

  #open(): PendingRead[] {
    const batch: PendingRead[] = [];
    this.#batch = batch;
    this.#entries = 0;
    this.#defer(() => {
      if (this.#batch === batch) this.#batch = undefined;
      void this.#send(batch);
    });
    return batch;
  }

  async #send(batch: readonly PendingRead[]): Promise<void> {
    try {
      const all: KvScan[] = [];
      for (const { scans } of batch) for (const scan of scans) all.push(scan);
      const pages = await this.#target.read(all);
      let at = 0;
      for (const { scans, resolve } of batch) {
        resolve(pages.slice(at, at + scans.length));
        at += scans.length;
      }
    } catch (error) {
      // One caller's forbidden or oversized read must not fail the others.
      const { code } = error as KvError;
      const sendsSeparately = batch.length > 1 && (code === 'permission-denied' || code === 'too-large');
      for (const read of batch) {
        if (sendsSeparately) void this.#send([read]);
        else read.reject(error);
      }
    }
  }
}

import type { KeyValue } from '../../protocol/requests.ts';
import { isWaitQueueKey } from '../../protocol/wait-queue-key.ts';
import type { KeyCalls } from '../key-calls.ts';
import { nameText, toText } from '../keys.ts';
import { isCompacted } from './retry.ts';

/** The waiters' keys in a wait queue, as read at one revision. */
export interface QueueEntries {
  readonly places: readonly KeyValue[];
  /** The revision at which they were read. */
  readonly revision: number;
}

/** Page size for scanning the prefix when it also contains unrelated keys. */
const PAGE_SIZE = 10_000;

/** Reads the wait queue of a lock, election, semaphore or double barrier. Keys are ordered by create revision. */
export class WaitQueue {
  /** The prefix of all waiters' keys. */
  readonly prefix: string;
  readonly #client: KeyCalls;

  constructor(client: KeyCalls, name: string) {
    this.#client = client;
    this.prefix = `${nameText(name)}/`;
  }

  /**
   * Whether a key under the prefix belongs to this queue, and not to a queue with a longer name or to the application.
   */
  has({ key, lease }: KeyValue): boolean {
    return isWaitQueueKey(this.prefix, toText(key), lease);
  }

  /**
   * Returns the last waiters that joined at or before revision `token`, newest first: at least `count`, if that many
   * exist.
   */
  latest(token: number, count: number, signal: AbortSignal | undefined): Promise<QueueEntries> {
    return this.#look(async () => {
      const { kvs, revision, more } = await this.#client.range(
        { prefix: this.prefix },
        { maxCreateRevision: token, sortBy: 'create', order: 'descend', limit: count, keysOnly: true, signal },
      );
      const places = kvs.filter((kv) => this.has(kv));
      if (places.length === kvs.length || !more) return { places, revision };
      const all = await this.#all(revision, signal);
      return { places: all.filter((kv) => kv.createRevision <= token).reverse(), revision };
    });
  }

  /** Returns the first waiter, with its value. */
  first(signal: AbortSignal | undefined): Promise<QueueEntries> {
    return this.#look(async () => {
      const { kvs, revision, more } = await this.#client.range(
        { prefix: this.prefix },
        { sortBy: 'create', order: 'ascend', limit: 1, signal },
      );
      if (kvs[0] === undefined || this.has(kvs[0])) return { places: kvs, revision };
      const [first] = more ? await this.#all(revision, signal) : [];
      if (first === undefined) return { places: [], revision };
      return { places: (await this.#client.range(first.key, { revision, signal })).kvs, revision };
    });
  }

  /** Returns all waiters in arrival order, without values. */
  async #all(revision: number, signal: AbortSignal | undefined): Promise<KeyValue[]> {
    const places: KeyValue[] = [];
    const options = { revision, keysOnly: true, pageSize: PAGE_SIZE, signal };
    for await (const kv of this.#client.scan({ prefix: this.prefix }, options)) if (this.has(kv)) places.push(kv);
    return places.sort((a, b) => a.createRevision - b.createRevision);
  }

  /** Runs several reads at one revision, and starts again if that revision is compacted in between. */
  async #look(read: () => Promise<QueueEntries>): Promise<QueueEntries> {
    for (;;) {
      try {
        return await read();
      } catch (error) {
        if (!isCompacted(error)) throw error;
      }
    }
  }
}

/** Finds out whether an inbox still has a message that was posted to it. */
import { Batcher } from '@quorate/env/async';
import { LruMap } from '@quorate/patterns/resilience';
import { BATCH } from './format/records.ts';

const INBOXES_MAX = 1000;
/** Finds the digests of proofs in a record. A store may add spaces to its JSON. */
const DIGEST = /"digest":\s*"(\w+)"/g;

export interface Receipt {
  /** The id of the job to whose inbox the message was posted. */
  readonly id: string;
  /** A lower bound for the position of the message. */
  readonly from: number;
  /** The digest in the message's proof. */
  readonly digest: string;
}

type Reader = (id: string, from: number) => AsyncIterable<string>;

export class Receipts {
  readonly #read: Reader;
  /**
   * The last known length of each inbox, by job id. A child looks for its posted result in its parent's inbox from this
   * position on. Otherwise each child would read the results of all earlier children.
   */
  readonly #lengths = new LruMap<number>(INBOXES_MAX);
  readonly #checks: Batcher<Receipt, boolean>;

  constructor(read: Reader) {
    this.#read = read;
    this.#checks = new Batcher({ ...BATCH, concurrentMax: 2, send: async (receipts) => this.#check(receipts) });
  }

  /**
   * Returns the last known length of a job's inbox, or 0 if none is known. The next message will be stored at this
   * position or a later one, unless a failover has lost records of the inbox.
   */
  nextPosition(id: string): number {
    return this.#lengths.get(id) ?? 0;
  }

  has(receipt: Receipt): Promise<boolean> {
    return this.#checks.add(receipt);
  }

  async #check(receipts: readonly Receipt[]): Promise<boolean[]> {
    const found = new Set<Receipt>();
    const search = async (id: string): Promise<void> => {
      const wanted = receipts.filter((receipt) => receipt.id === id);
      let position = Math.min(...wanted.map(({ from }) => from));
      const digests = new Set<string>();
      for await (const record of this.#read(id, position)) {
        position++;
        for (const [, digest] of record.matchAll(DIGEST)) digests.add(digest!);
      }
      for (const receipt of wanted) if (digests.has(receipt.digest)) found.add(receipt);
      this.#lengths.set(id, position);
    };
    await Promise.all(Array.from(new Set(receipts.map(({ id }) => id)), search));
    return receipts.map((receipt) => found.has(receipt));
  }
}

import type { RandomStream } from '@quorate/env';
import type { KvKey } from '../encoding/keys.ts';
import type { Kv } from '../kv.ts';
import type { KvTransactionOptions } from '../types.ts';
import { type RecordedCall, Recorder } from './recorder.ts';

/** A transaction for `checkBank`. */
export type RecordedBankTransaction = RecordedCall &
  (
    | { readonly kind: 'transfer'; readonly from: number; readonly to: number; readonly amount: number }
    | { readonly kind: 'read'; balances: Record<string, number> | undefined }
  );

/** Options of {@link BankWorkload}. */
export interface BankWorkloadOptions {
  /** The source of all choices. */
  readonly random: Pick<RandomStream, 'below'>;
  /** The keys are `[...prefix, account]`. Default: `['accounts']`. */
  readonly prefix?: KvKey;
  /** The number of accounts, from 2 to 1,000. Default: 8. */
  readonly accounts?: number;
  /** The time limit of a transaction, in milliseconds. */
  readonly timeoutMs?: number;
}

const OPENING_BALANCE = 10;
/** A small page makes a read of all accounts take several requests. */
const PAGES_PER_READ = 3;

/**
 * Jepsen's bank workload: transfers between accounts, and reads of all of them. An empty account is deleted, so the
 * workload also covers deletion and insertion. All clients share one instance.
 */
export class BankWorkload {
  /** Every transaction so far, for `checkBank`. */
  readonly history: RecordedBankTransaction[] = [];
  /** The sum of all balances, for `checkBank`. */
  readonly total: number;
  readonly #recorder = new Recorder();
  readonly #random: Pick<RandomStream, 'below'>;
  readonly #prefix: KvKey;
  readonly #accounts: number;
  readonly #options: KvTransactionOptions;

  /** Creates a workload. Await `setUp` before the first step. */
  constructor({ random, prefix = ['accounts'], accounts = 8, timeoutMs }: BankWorkloadOptions) {
    this.#random = random;
    this.#prefix = prefix;
    this.#accounts = accounts;
    this.#options = { timeoutMs };
    this.total = accounts * OPENING_BALANCE;
  }

  /** Opens the accounts unless they exist. It can be repeated after any error. */
  setUp(kv: Kv): Promise<void> {
    return kv.transaction(async (tx) => {
      if ((await tx.count({ prefix: this.#prefix })) > 0) return;
      for (let account = 0; account < this.#accounts; account += 1) tx.set([...this.#prefix, account], OPENING_BALANCE);
    }, this.#options);
  }

  /** Runs and records one random transaction. A `KvError` is recorded, not thrown. */
  step(kv: Kv, client: number | string): Promise<RecordedBankTransaction> {
    return this.#random.below(4) === 0 ? this.readAll(kv, client) : this.#transfer(kv, client);
  }

  /** Reads and records all balances in one snapshot. */
  async readAll(kv: Kv, client: number | string): Promise<RecordedBankTransaction> {
    const record: RecordedBankTransaction = { ...this.#recorder.begin(client), kind: 'read', balances: undefined };
    const options = { batchSize: Math.ceil(this.#accounts / PAGES_PER_READ), reverse: this.#random.below(2) === 0 };
    this.history.push(record);
    await this.#recorder.finish(record, () =>
      kv.snapshot(async (snapshot) => {
        const balances: Record<string, number> = {};
        for await (const { key, value } of snapshot.list<number>({ prefix: this.#prefix }, options))
          balances[String(key.at(-1))] = value;
        record.balances = balances;
        return true;
      }),
    );
    return record;
  }

  async #transfer(kv: Kv, client: number | string): Promise<RecordedBankTransaction> {
    const from = this.#random.below(this.#accounts);
    const to = (from + 1 + this.#random.below(this.#accounts - 1)) % this.#accounts;
    const amount = 1 + this.#random.below(OPENING_BALANCE / 2);
    const record = { ...this.#recorder.begin(client), kind: 'transfer' as const, from, to, amount };
    this.history.push(record);
    await this.#recorder.finish(record, () =>
      kv.transaction(async (tx) => {
        const source = await tx.get<number>([...this.#prefix, from]);
        const target = await tx.get<number>([...this.#prefix, to]);
        const remainder = (source.value ?? 0) - amount;
        if (remainder < 0) return false;
        if (remainder === 0) tx.delete(source.key);
        else tx.set(source.key, remainder);
        tx.set(target.key, (target.value ?? 0) + amount);
        return true;
      }, this.#options),
    );
    return record;
  }
}

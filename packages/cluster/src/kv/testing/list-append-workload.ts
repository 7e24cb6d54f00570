import type { RandomStream } from '@quorate/env';
import type { KvKey } from '../encoding/keys.ts';
import type { Kv } from '../kv.ts';
import type { KvReader } from '../reads/reader.ts';
import type { KvTransactionOptions } from '../types.ts';
import { type RecordedCall, Recorder } from './recorder.ts';

/** One step of a recorded list-append transaction. */
export type RecordedListStep =
  | { readonly kind: 'append'; readonly key: number; readonly element: number }
  | { readonly kind: 'read'; readonly key: number; list: readonly number[] | undefined };

/** A transaction for `checkListAppend`. */
export interface RecordedListTransaction extends RecordedCall {
  /** The steps in order. Reads have the results of the last attempt. */
  readonly operations: readonly RecordedListStep[];
}

/** Options of {@link ListAppendWorkload}. */
export interface ListAppendWorkloadOptions {
  /** The source of all choices. */
  readonly random: Pick<RandomStream, 'below'>;
  /** The keys are `[...prefix, slot, list]`, so that a range may be split between slots. Default: `['lists']`. */
  readonly prefix?: KvKey;
  /** The number of lists in use at a time. Default: 8. */
  readonly slots?: number;
  /** A slot moves on to a new list after this many appends, which keeps values and histories small. Default: 16. */
  readonly appendsPerList?: number;
  /** The time limit of a transaction, in milliseconds. */
  readonly timeoutMs?: number;
}

const STEPS_MAX = 4;

/**
 * Jepsen's list-append workload. It uses transactions, atomic operations, snapshots and plain reads. Some reads are
 * range scans, which find a new list only if the store detects phantoms. All clients share one instance.
 */
export class ListAppendWorkload {
  /** Every transaction so far, for `checkListAppend`. */
  readonly history: RecordedListTransaction[] = [];
  readonly #recorder = new Recorder();
  readonly #random: Pick<RandomStream, 'below'>;
  readonly #prefix: KvKey;
  readonly #appendsPerList: number;
  readonly #options: KvTransactionOptions;
  /** By slot: the number of appends so far. */
  readonly #appends: number[];

  /** Creates a workload. The store must have no keys under its prefix. */
  constructor({ random, prefix = ['lists'], slots = 8, appendsPerList = 16, timeoutMs }: ListAppendWorkloadOptions) {
    this.#random = random;
    this.#prefix = prefix;
    this.#appendsPerList = appendsPerList;
    this.#options = { timeoutMs };
    this.#appends = new Array<number>(slots).fill(0);
  }

  /** Runs and records one random transaction. A `KvError` is recorded, not thrown. */
  step(kv: Kv, client: number | string): Promise<RecordedListTransaction> {
    const style = this.#random.below(8);
    const isReadOnly = style < 2;
    const operations = Array.from({ length: 1 + this.#random.below(STEPS_MAX) }, () => this.#plan(isReadOnly));
    return this.#record(client, operations, () => {
      if (style === 0) return kv.snapshot((snapshot) => this.#readEach(snapshot, operations));
      if (style <= 2) return this.#atomically(kv, operations);
      return this.#transact(kv, operations);
    });
  }

  /** Reads every list in one snapshot. Call it at the end, so that the checker sees lost and misplaced appends. */
  readAll(kv: Kv, client: number | string): Promise<RecordedListTransaction> {
    const reads = this.#appends.flatMap((appends, slot) =>
      Array.from({ length: Math.floor(appends / this.#appendsPerList) + 1 }, (_, generation) => ({
        kind: 'read' as const,
        key: generation * this.#appends.length + slot,
        list: undefined as readonly number[] | undefined,
      })),
    );
    return this.#record(client, reads, () =>
      kv.snapshot(async (snapshot) => {
        const lists = new Map<unknown, number[]>();
        for await (const { key, value } of snapshot.list<number[]>({ prefix: this.#prefix }))
          lists.set(key.at(-1), value);
        for (const read of reads) read.list = lists.get(read.key) ?? [];
        return true;
      }),
    );
  }

  async #record(
    client: number | string,
    operations: readonly RecordedListStep[],
    run: () => Promise<boolean>,
  ): Promise<RecordedListTransaction> {
    const record = { ...this.#recorder.begin(client), operations };
    this.history.push(record);
    await this.#recorder.finish(record, run);
    return record;
  }

  #plan(isReadOnly: boolean): RecordedListStep {
    const slot = this.#random.below(this.#appends.length);
    const key = Math.floor(this.#appends[slot]! / this.#appendsPerList) * this.#appends.length + slot;
    if (isReadOnly || this.#random.below(2) === 0) return { kind: 'read', key, list: undefined };
    return { kind: 'append', key, element: ++this.#appends[slot]! };
  }

  #keyOf(list: number): KvKey {
    return [...this.#prefix, list % this.#appends.length, list];
  }

  async #read(reader: KvReader, list: number): Promise<readonly number[]> {
    const key = this.#keyOf(list);
    if (this.#random.below(3) > 0) return (await reader.get<number[]>(key)).value ?? [];
    // The scan runs to the end of the last slot, and so may cross ranges.
    const { value: first } = await reader.list<number[]>({ prefix: this.#prefix, start: key }, { limit: 1 }).next();
    return first?.key.at(-1) === list ? first.value : [];
  }

  async #readEach(reader: KvReader, operations: readonly RecordedListStep[]): Promise<boolean> {
    for (const step of operations) if (step.kind === 'read') step.list = await this.#read(reader, step.key);
    return true;
  }

  #transact(kv: Kv, operations: readonly RecordedListStep[]): Promise<boolean> {
    return kv.transaction(async (tx) => {
      for (const step of operations) {
        const list = await this.#read(tx, step.key);
        if (step.kind === 'read') step.list = list;
        else tx.set(this.#keyOf(step.key), [...list, step.element]);
      }
      return true;
    }, this.#options);
  }

  async #atomically(kv: Kv, operations: readonly RecordedListStep[]): Promise<boolean> {
    const keys = [...new Set(operations.map(({ key }) => key))];
    const entries = await kv.getMany<number[][]>(keys.map((key) => this.#keyOf(key)));
    const lists = new Map(keys.map((key, at) => [key, entries[at]!.value ?? []]));
    const atomic = kv.atomic().check(...entries);
    for (const step of operations) {
      if (step.kind === 'read') step.list = lists.get(step.key);
      else {
        lists.set(step.key, [...lists.get(step.key)!, step.element]);
        atomic.set(this.#keyOf(step.key), lists.get(step.key));
      }
    }
    return operations.every(({ kind }) => kind === 'read') || (await atomic.commit()).ok;
  }
}

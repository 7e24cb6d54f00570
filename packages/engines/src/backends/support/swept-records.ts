/**
 * Adds expiry to a record store whose server has none.
 *
 * Each expiring record has a small index record with its deadline and revision. Setting expiries drives a sweep that
 * walks the index in bounded batches, so the sweep keeps pace with the writes and needs no timer. A record is deleted
 * only at the revision in its index record, so one that was rewritten since is never deleted by mistake.
 *
 * Deadlines use the wall clocks of the instances.
 */
import type { Fence, RecordStore, StoredRecord } from '../../ports/backend.ts';
import type { PutResult } from '../../ports/put-result.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { clampDuration } from '../../runtime/validation/arguments.ts';

const INDEX_PREFIX = '~expiry/';
/**
 * The sweep checks four index records per expiry that is set, so a steady load leaves about a quarter of them overdue.
 */
const WRITES_PER_BATCH = 8;
const BATCH_SIZE = 32;
/** Bounds the work that a burst leaves behind. */
const PENDING_BATCHES_MAX = 1000;

/** The stored format of an index record. */
interface Entry {
  /** In milliseconds since the Unix epoch. */
  readonly until: number;
  readonly revision: string;
}

interface IndexRecord {
  readonly until: number;
  /** The revision of the record that expires. */
  readonly target: bigint;
  readonly revision: bigint;
}

const isVisible = (key: string): boolean => !key.startsWith(INDEX_PREFIX);

export class SweptRecords implements RecordStore {
  readonly getEach?: NonNullable<RecordStore['getEach']>;
  readonly #records: RecordStore;
  readonly #env: EngineEnv;
  /** The keys that the current pass has yet to check. */
  #unchecked: string[] = [];
  #writesUntilBatch: number | undefined;
  /** Includes the running batch. */
  #pendingBatches = 0;
  #sweep: AbortController | undefined;

  constructor(records: RecordStore, env: EngineEnv) {
    this.#records = records;
    this.#env = env;
    if (records.getEach !== undefined) this.getEach = records.getEach.bind(records);
  }

  get(key: string, after?: Fence): Promise<StoredRecord | undefined> {
    return this.#records.get(key, after);
  }

  async put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
    expiry?: 'kept' | number,
  ): Promise<PutResult> {
    const result = await this.#records.put(key, value, ifRevision, under);
    if (expiry !== 'kept' || !result.stored || value === undefined || ifRevision === 0n) return result;
    // The write itself has succeeded. If this fails, the record stays until its expiry is set again.
    await this.#carryOver(key, ifRevision, result.revision).catch(() => {});
    return result;
  }

  async list(prefix: string): Promise<readonly { readonly key: string; readonly revision: bigint }[]> {
    return (await this.#records.list(prefix)).filter(({ key }) => isVisible(key));
  }

  async keys(prefix: string): Promise<readonly string[]> {
    return (await this.#allKeys(prefix)).filter(isVisible);
  }

  async expire(key: string, afterMs: number): Promise<void> {
    const until = this.#env.clock.wall() + clampDuration(afterMs);
    let [record, index] = await Promise.all([this.#records.get(key), this.#index(key)]);
    while (record !== undefined && !(await this.#setIndex(key, until, record.revision, index))) {
      index = await this.#index(key);
      // The writer of a later revision sets its own expiry.
      if (index !== undefined && index.target > record.revision) break;
    }
    this.#countWrite();
  }

  async removeIfOver(key: string): Promise<boolean> {
    const index = await this.#index(key);
    if (index === undefined || index.until > this.#env.clock.wall()) return false;
    const { stored } = await this.#records.put(key, undefined, index.target);
    await this.#records.put(INDEX_PREFIX + key, undefined, index.revision);
    return stored;
  }

  /** Ends the running sweep, so that it does not reopen connections. Later writes start another. */
  stopSweep(): void {
    this.#sweep?.abort();
    this.#sweep = undefined;
    this.#pendingBatches = 0;
  }

  async #index(key: string): Promise<IndexRecord | undefined> {
    const stored = await this.#records.get(INDEX_PREFIX + key);
    if (stored === undefined) return undefined;
    try {
      const { until, revision } = JSON.parse(new TextDecoder().decode(stored.value)) as Entry;
      if (typeof until === 'number') return { until, target: BigInt(revision), revision: stored.revision };
    } catch {}
    // A damaged index record is due immediately, and matches no revision.
    return { until: 0, target: 0n, revision: stored.revision };
  }

  async #setIndex(key: string, until: number, target: bigint, previous: IndexRecord | undefined): Promise<boolean> {
    const value = new TextEncoder().encode(JSON.stringify({ until, revision: String(target) } satisfies Entry));
    return (await this.#records.put(INDEX_PREFIX + key, value, previous?.revision ?? 0n)).stored;
  }

  async #carryOver(key: string, from: bigint, to: bigint): Promise<void> {
    const index = await this.#index(key);
    if (index?.target === from) await this.#setIndex(key, index.until, to, index);
  }

  async #allKeys(prefix: string): Promise<readonly string[]> {
    return (await this.#records.keys?.(prefix)) ?? (await this.#records.list(prefix)).map(({ key }) => key);
  }

  #countWrite(): void {
    // The random start lets processes that write only once or twice do their share.
    this.#writesUntilBatch ??= 1 + this.#env.random.stream('engine sweeps').below(WRITES_PER_BATCH);
    if (--this.#writesUntilBatch > 0) return;
    this.#writesUntilBatch = WRITES_PER_BATCH;
    this.#pendingBatches = Math.min(this.#pendingBatches + 1, PENDING_BATCHES_MAX);
    if (this.#sweep !== undefined) return;
    this.#sweep = new AbortController();
    void this.#runSweep(this.#sweep.signal);
  }

  async #runSweep(stopped: AbortSignal): Promise<void> {
    try {
      for (; this.#pendingBatches > 0; this.#pendingBatches -= 1) {
        if (this.#unchecked.length === 0) await this.#startPass();
        if (stopped.aborted) return;
        const batch = this.#unchecked.splice(-BATCH_SIZE);
        await Promise.all(batch.map((key) => this.removeIfOver(key.slice(INDEX_PREFIX.length))));
        if (stopped.aborted) return;
      }
    } catch {
      // The next pass finds whatever this one has missed.
    }
    if (!stopped.aborted) this.stopSweep();
  }

  /** Starts at a random position, so that instances do not all check the same keys. */
  async #startPass(): Promise<void> {
    const keys = await this.#allKeys(INDEX_PREFIX);
    const start = this.#env.random.stream('engine sweeps').below(Math.max(1, keys.length));
    this.#unchecked = keys.slice(start).concat(keys.slice(0, start));
  }
}

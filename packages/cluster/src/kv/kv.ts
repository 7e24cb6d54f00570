import {
  ANY,
  binaryFromBytes,
  bytesFromBinary,
  offAbort,
  onAbort,
  rejects,
  shownValue,
  throws,
} from '@quorate/patterns/base';
import { KvAtomicOperation } from './atomic-operation.ts';
import type { KvKey } from './encoding/keys.ts';
import { abortError, denoOptions, invalid, unlessAborted } from './errors.ts';
import { COMMIT_VERSIONSTAMP, checkCommitLimits, deleteMutation, setMutation } from './mutations.ts';
import { LatestSource } from './reads/latest-source.ts';
import { entryOf, KvReader, packKeys } from './reads/reader.ts';
import { SnapshotSource } from './reads/snapshot-source.ts';
import { type KvListSelector, spanAfter, spanOf } from './reads/spans.ts';
import { watchStore } from './reads/watch.ts';
import { checkCalls, DENO, RANGE } from './signatures.ts';
import {
  KV_LIMITS,
  type KvCallOptions,
  type KvCommitResult,
  KvError,
  type KvMutation,
  type KvStore,
  type KvWrite,
} from './store.ts';
import type { KvEnv } from './time.ts';
import { KeyLocks } from './transactions/key-locks.ts';
import { Reservations } from './transactions/reservations.ts';
import { type TransactionContext, TransactionRun } from './transactions/run.ts';
import type { KvTransaction } from './transactions/transaction.ts';
import type { KvCommitted, KvEntryMaybe, KvSetOptions, KvTransactionOptions, KvWatchOptions } from './types.ts';

const TRANSACTION_TIMEOUT_MS = 30_000;
/** This many keys of the largest size fit into one commit. */
const DELETE_BATCH_SIZE = 500;

/**
 * A transactional key-value store with the API of Deno KV, plus interactive transactions and snapshots. Get one from
 * `client.kv()` or `shared.kv()`. Calls fail with a {@link KvError}.
 *
 * On PostgreSQL, the coordinator needs a pool, and reading needs only the `SELECT` privilege. Processes take turns to
 * commit their batches, so one that is paused during its commit delays the others for up to 10 seconds. Watches poll
 * every 200 ms there, and a snapshot can expire once it has been idle for 100 seconds.
 *
 * @example
 * await kv.transaction(async (tx) => {
 *   const { value } = await tx.get<number>(['visits']);
 *   tx.set(['visits'], (value ?? 0) + 1);
 * });
 */
export class Kv extends KvReader implements Disposable {
  static {
    checkCalls<Omit<Kv, keyof KvReader>>(Kv, {
      set: rejects(ANY, ANY, DENO),
      delete: rejects(ANY, DENO),
      deleteRange: rejects(RANGE, { signal: true }),
      atomic: throws(),
      commitVersionstamp: throws(),
      transaction: rejects(ANY, { timeoutMs: true, signal: true }),
      snapshot: rejects(ANY),
      watch: throws(ANY, DENO),
      close: throws(),
    });
  }

  /** The underlying store, for access to encoded keys and values. */
  readonly store: KvStore;
  readonly #latest: LatestSource;
  readonly #context: TransactionContext;
  readonly #closed: AbortController;
  readonly #owner: AbortSignal | undefined;
  readonly #closeListener = { handleEvent: (): void => this.close() };

  /** Creates the API for a store. It is closed when `options.signal` aborts. */
  constructor(store: KvStore, env: KvEnv, options: { readonly signal?: AbortSignal | undefined } = {}) {
    const closed = new AbortController();
    const openStore = (): KvStore => {
      if (closed.signal.aborted) throw new KvError('closed', 'the key-value store has been closed');
      return store;
    };
    const latest = new LatestSource(openStore, env.tasks);
    super(latest);
    this.store = store;
    this.#latest = latest;
    this.#closed = closed;
    const random = env.random.stream('kv-retries');
    this.#context = { env, random, locks: new KeyLocks(), reservations: new Reservations(), store: openStore };
    this.#owner = options.signal;
    if (options.signal?.aborted) this.close();
    else onAbort(options.signal, this.#closeListener);
  }

  /** Whether `close` has been called, or the client or coordinator has been closed. */
  get isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  /** Sets a key to any value that `structuredClone` can copy, or to a {@link KvU64}. */
  async set(key: KvKey, value: unknown, options?: KvSetOptions & KvCallOptions): Promise<KvCommitted> {
    const { expireIn, signal } = denoOptions('set', options, ['expireIn', 'signal']);
    const mutations = [setMutation(this.#context.env.clock, key, value, expireIn)];
    const result = await this.#commit({ checks: [], mutations }, { signal });
    // A write without checks either commits or throws.
    return { ok: true, versionstamp: (result as { readonly versionstamp: string }).versionstamp };
  }

  /** Deletes a key, if it exists. */
  async delete(key: KvKey, options?: KvCallOptions): Promise<void> {
    await this.#commit({ checks: [], mutations: [deleteMutation(key)] }, denoOptions('delete', options, ['signal']));
  }

  /**
   * Deletes the keys in a range of any size, and resolves with their number. It commits 500 keys at a time, so it is
   * not atomic; `tx.deleteRange` is. If it fails, call it again.
   */
  async deleteRange(selector: KvListSelector, options?: KvCallOptions): Promise<number> {
    let deleted = 0;
    try {
      for (let rest = spanOf(selector); rest.start < rest.end;) {
        const scan = { ...rest, limit: DELETE_BATCH_SIZE, reverse: false, keysOnly: true };
        const page = await unlessAborted(options?.signal, () => this.#latest.scan(scan));
        const mutations = page.map(({ key }): KvMutation => ({ kind: 'delete', key }));
        if (page.length > 0) await this.#commit({ checks: [], mutations }, options);
        deleted += page.length;
        if (page.length < DELETE_BATCH_SIZE) break;
        rest = spanAfter(rest, binaryFromBytes(page.at(-1)!.key), false);
      }
      return deleted;
    } catch (cause) {
      if (deleted === 0 || !(cause instanceof KvError)) throw cause;
      const details = { retryable: cause.retryable, outcome: 'unknown', cause } as const;
      throw new KvError(cause.code, `${cause.message}; at least ${deleted} keys were deleted`, details);
    }
  }

  /**
   * Begins an atomic operation: mutations that are applied together if all checks hold.
   *
   * @example
   * const entry = await kv.get<number>(['stock']);
   * const { ok } = await kv.atomic().check(entry).set(['stock'], entry.value! - 1).commit();
   */
  atomic(): KvAtomicOperation {
    return new KvAtomicOperation(this.#context.env.clock, (write, options) => this.#commit(write, options));
  }

  /** Returns a placeholder for the last part of a key in `set`. The commit replaces it with its versionstamp. */
  commitVersionstamp(): symbol {
    return COMMIT_VERSIONSTAMP;
  }

  /**
   * Runs `work` as a strictly serializable transaction, and resolves with its result. If `work` throws, nothing is
   * written. If another commit changes what it has read, `work` runs again, so it must have no other side effects. It
   * never runs again after a commit whose outcome is unknown.
   *
   * What it has read includes the gaps in a listed range. Conflicting transactions of one process wait in a queue, and
   * those of different processes retry after random delays. No database connection is held while `work` runs.
   */
  async transaction<T>(work: (tx: KvTransaction) => T | Promise<T>, options?: KvTransactionOptions): Promise<T> {
    checkFunction('transaction', work);
    const timeoutMs = options?.timeoutMs ?? TRANSACTION_TIMEOUT_MS;
    if (!(Number.isFinite(timeoutMs) && timeoutMs > 0))
      throw invalid(`timeoutMs must be a finite number above 0, not ${shownValue(timeoutMs)}`);
    return await new TransactionRun(this.#context, work, options?.signal).run(timeoutMs);
  }

  /**
   * Runs `work` once with a read-only view of the current state, and resolves with its result. It neither blocks nor
   * conflicts with writers. The store keeps old versions until `work` has finished.
   */
  async snapshot<T>(work: (snapshot: KvReader) => T | Promise<T>): Promise<T> {
    checkFunction('snapshot', work);
    const source = new SnapshotSource(this.#context.store().snapshot());
    try {
      return await work(new KvReader(source));
    } finally {
      source.close();
    }
  }

  /**
   * Watches up to 10 keys. The stream emits their current entries, and then a consistent set of entries after every
   * change. It may skip intermediate states. It ends when it is cancelled, `signal` aborts, or the store is closed.
   *
   * @example
   * for await (const [flag] of kv.watch([['flags', 'checkout']])) console.log(flag.value);
   */
  watch<T extends readonly unknown[]>(
    keys: readonly [...{ [Index in keyof T]: KvKey }],
    options?: KvWatchOptions,
  ): ReadableStream<{ [Index in keyof T]: KvEntryMaybe<T[Index]> }> {
    const { signal: stopSignal } = denoOptions('watch', options, ['raw', 'signal']);
    const encoded = packKeys(keys, KV_LIMITS.watchedKeys).map(bytesFromBinary);
    if (encoded.length === 0) throw invalid('watch() needs at least one key');
    const tuples: readonly KvKey[] = [...keys];
    const stop = new AbortController();
    const listener = { handleEvent: () => stop.abort() };
    const signals = [this.#closed.signal, stopSignal];
    const states = watchStore(this.#context.store(), this.#context.env, encoded, stop.signal);
    // The listeners exist only while a read is pending, so an abandoned stream can be collected.
    const pull = async (controller: ReadableStreamDefaultController): Promise<void> => {
      if (signals.some((signal) => signal?.aborted)) stop.abort();
      for (const signal of signals) onAbort(signal, listener);
      const { done, value } = await states.next().finally(() => {
        for (const signal of signals) offAbort(signal, listener);
      });
      if (done) controller.close();
      else controller.enqueue(value.map((entry, at) => entryOf(tuples[at]!, entry)));
    };
    return new ReadableStream({ pull, cancel: listener.handleEvent }, { highWaterMark: 0 });
  }

  /** Ends all watches and refuses further calls with `closed`. Calls in flight finish, but are not retried. */
  close(): void {
    offAbort(this.#owner, this.#closeListener);
    this.#closed.abort();
  }

  /** Calls `close`. */
  [Symbol.dispose](): void {
    this.close();
  }

  #commit(write: KvWrite, options: KvCallOptions | undefined): Promise<KvCommitResult> {
    checkCommitLimits(write);
    if (options?.signal?.aborted) throw abortError(options.signal);
    return this.#context.store().commit(write, options);
  }
}

function checkFunction(call: string, work: unknown): void {
  if (typeof work !== 'function') throw invalid(`${call}() needs a function, not ${shownValue(work)}`);
}

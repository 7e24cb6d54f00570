/**
 * Implements `batch.transaction()` and `batch.complete()`. The transaction updates the cursor last. So a process that
 * stalls in the application's work holds no lock on the cursor, and another consumer can claim the partition.
 */
import { Instant } from '@quorate/patterns/base';
import type { StreamWrite } from '../../../ports/stream-store.ts';
import { EngineError, invalid, ROLL_BACK } from '../../../runtime/errors/engine-error.ts';
import { awaitOutcome, checkOutcome } from '../../../runtime/handlers/outcome.ts';
import { acquireTransactionSlot } from '../../../runtime/limiter/transaction-slots.ts';
import { callSynchronously, syncStoresOf } from '../../../runtime/sync-stores.ts';
import { checkFunction } from '../../../runtime/validation/arguments.ts';
import type { ConsumeSettings } from '../options.ts';
import { type Log, noTransactions } from '../storage/log.ts';
import { type Cursor, type Versioned, writeOf } from '../storage/records.ts';

const CALLBACK = 'the callback of batch.transaction()';

interface Config<Tx> {
  readonly log: Log<Tx>;
  readonly settings: ConsumeSettings;
}

export class BatchTransaction<Tx> {
  /**
   * Whether the handler's transaction may have committed. It is set just before the transaction moves the partition's
   * cursor past the batch.
   */
  mayBeCommitted = false;
  isCommitted = false;
  readonly #config: Config<Tx>;
  readonly #claimed: Versioned<Cursor>;
  readonly #write: () => StreamWrite;
  readonly #signal: AbortSignal;
  #isOpen = false;
  /** The handler's latest call of `run` or `complete`. */
  #latest: Promise<unknown> | undefined;

  constructor(config: Config<Tx>, claimed: Versioned<Cursor>, next: Cursor, signal: AbortSignal) {
    this.#config = config;
    this.#claimed = claimed;
    this.#write = () => writeOf(config.log.context.env, claimed, next);
    this.#signal = signal;
  }

  readonly run = <T>(work: (tx: Tx) => T | Promise<T>): Promise<T> => {
    if (this.isCommitted || this.#isOpen)
      return Promise.reject(invalid('a batch can commit only one transaction: do all its writes in that one'));
    this.#isOpen = true;
    return this.#remember(
      this.#run(work).finally(() => {
        this.#isOpen = false;
      }),
    );
  };

  readonly complete = (tx: Tx): Promise<void> => this.#remember(this.#moveCursor(tx));

  /** Whether `ended` has anything to wait for or to check. */
  get isUsed(): boolean {
    return this.#latest !== undefined || this.mayBeCommitted;
  }

  /**
   * Waits for the handler's last call of `batch.transaction()` or `batch.complete()`, and rejects if that call has
   * failed. It rejects even if the handler ignored the error, because the batch must not be acknowledged without its
   * writes.
   *
   * With `batch.complete()`, the application commits the transaction itself. An unchanged cursor in the store means
   * that it has not committed, so this method rejects in that case too.
   */
  async ended(): Promise<void> {
    await this.#latest;
    if (!this.mayBeCommitted || this.isCommitted) return;
    const { set, slot, version } = this.#claimed;
    const snapshot = await this.#config.log.load([{ set, slots: [slot] }]);
    if (snapshot.record(set, slot).version !== version) return;
    throw new Error('the transaction that was passed to batch.complete() was not committed');
  }

  #remember<T>(call: Promise<T>): Promise<T> {
    this.#latest = call;
    return call;
  }

  async #run<T>(work: (tx: Tx) => T | Promise<T>): Promise<T> {
    checkFunction('work', work);
    const { syncTransactions } = this.#config.log.context.backend;
    const result = await (syncTransactions?.run((tx) => this.#runSynchronously(work, tx), this.#signal) ??
      this.#runOnPool(work));
    this.isCommitted = true;
    return result;
  }

  #runSynchronously<T>(work: (tx: Tx) => T, tx: Tx): T {
    const { context, name } = this.#config.log;
    const result = checkOutcome(context.env, CALLBACK, callSynchronously(CALLBACK, work, tx));
    const { streams } = syncStoresOf(context, tx);
    this.mayBeCommitted = true;
    if (!streams.swap(name, this.#write())) throw this.#lost();
    return result;
  }

  async #runOnPool<T>(work: (tx: Tx) => T | Promise<T>): Promise<T> {
    const { log, settings } = this.#config;
    const { env, backend } = log.context;
    if (backend.transactions === undefined || log.store.swapWithin === undefined) throw noTransactions(log.context);
    const deadline = Instant.add(env.clock.monotonic(), settings.runMaxMs);
    const slot = await acquireTransactionSlot(env, backend.meters?.pool, deadline);
    if (slot === undefined)
      throw new EngineError('timed-out', 'no connection became free for the transaction', { outcome: 'not-applied' });
    try {
      this.#signal.throwIfAborted();
      return await backend.transactions.run(async (tx) => {
        const result = await slot.run(async () => awaitOutcome(env, CALLBACK, await work(tx)));
        await this.#moveCursor(tx, settings.ttlMs);
        return result;
      });
    } finally {
      slot[Symbol.dispose]();
    }
  }

  async #moveCursor(tx: Tx, idleMaxMs?: number): Promise<void> {
    const { context, store, name } = this.#config.log;
    if (store.swapWithin === undefined) throw noTransactions(context);
    this.mayBeCommitted = true;
    if (!(await store.swapWithin(tx, name, this.#write(), idleMaxMs))) throw this.#lost();
  }

  #lost(): EngineError {
    const message = `this consumer no longer holds its partition of stream ${this.#config.log.name}${ROLL_BACK}`;
    return new EngineError('lease-lost', message);
  }
}

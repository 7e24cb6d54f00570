/** Runs the work for a key and stores its result in one database transaction. */
import { type Transactions, type TransactionUsage, undoing } from '../../ports/transactions.ts';
import type { Context } from '../../runtime/context.ts';
import { isTooLarge } from '../../runtime/errors/classify.ts';
import { EngineError, inProgress, invalid } from '../../runtime/errors/engine-error.ts';
import { acquireTransactionSlot, type TransactionSlot } from '../../runtime/limiter/transaction-slots.ts';
import { CodecUse } from '../../runtime/values/codec-use.ts';
import type { KeyRequest } from './claims.ts';
import { OpenWork } from './open-work.ts';
import { encodeRecord, type Fingerprint, recordName, replyIn, type StoredReply } from './record.ts';
import { getUnexpired, scheduleExpiry } from './retention.ts';
import { START_TIMEOUT_MS, StartTimeout } from './start-timeout.ts';
import type { Completion } from './store-result.ts';

/** A transaction that Quorate has begun. */
export interface OwnTransaction<Tx> {
  readonly tx: Tx;
  readonly usage: TransactionUsage | undefined;
  /** Calls application code, and ends the timeout. Throws if the timeout has already expired. */
  readonly start: TransactionSlot['run'];
}

/** Runs `body` in a new transaction, once the pool has room for it. `key` names it in error messages. */
export function withTransaction<Tx, T>(
  context: Context<Tx>,
  transactions: Transactions<Tx>,
  key: string,
  timeoutMs: number | undefined,
  body: (transaction: OwnTransaction<Tx>) => Promise<T>,
): Promise<T> {
  warnIfOnlyConnection(context);
  const timeout = new StartTimeout(context.env, timeoutMs ?? START_TIMEOUT_MS, key);
  const run = async (): Promise<T> => {
    const slot = await acquireTransactionSlot(context.env, context.backend.meters?.pool, timeout.deadline);
    if (slot === undefined) return timeout.expired;
    const start: TransactionSlot['run'] = (callback) => {
      timeout[Symbol.dispose]();
      timeout.throwIfExpired();
      return slot.run(callback);
    };
    try {
      timeout.throwIfExpired();
      return await transactions.run(async (tx, usage) => {
        timeout.throwIfExpired();
        return body({ tx, usage, start });
      });
    } finally {
      timeout[Symbol.dispose]();
      slot[Symbol.dispose]();
    }
  };
  return Promise.race([run(), timeout.expired]);
}

/** A short transaction on a pool's only connection does no harm, but a long one costs this process its locks. */
function warnIfOnlyConnection<Tx>({ backend, holdings, warnings }: Context<Tx>): void {
  const pool = backend.meters?.pool;
  const [holding] = holdings;
  if (holding === undefined || pool?.connectionsMax !== 1) return;
  const message = `once() is using the pool's only connection while this process holds ${holding.name}, which cannot be renewed meanwhile and is lost after its ttlMs: use a pool with two connections or more, or start the work with held.guard(tx)`;
  warnings.once('QUORATE_POOL', message, { key: 'only connection', scope: pool });
}

export interface TransactionResult extends StoredReply {
  /** Set if the backend refused the reply, so that its fallback was stored. */
  readonly refusal?: unknown;
}

/**
 * Returns the stored reply for the key, or runs `work` and stores its reply through `tx`.
 *
 * @param isNew Whether Quorate began the transaction for this call.
 */
export async function onceWithin<Tx>(
  context: Context<Tx>,
  transactions: Transactions<Tx>,
  { tx, isNew }: { readonly tx: Tx; readonly isNew: boolean },
  { key, fingerprint, retention }: KeyRequest,
  work: () => Promise<Completion>,
): Promise<TransactionResult> {
  const name = recordName(key);
  const records = context.backend.joined!.records(tx);
  const isMine = await transactions.claim(tx, name);
  const claimed = { isMine, isNew, checksExpiry: retention !== undefined && retention.onRefused === undefined };
  // Read even if another transaction has the claim, because that one may only be replaying the result.
  const found =
    transactions.find?.(tx, name, claimed) ??
    getUnexpired(records, name, retention, isMine ? 'removeIfOver' : 'isOver');
  const before = replyIn(context.values, await found, key, fingerprint);
  if (before !== undefined) {
    await transactions.confirm?.(tx, name);
    return before;
  }
  if (!isMine) throw inProgress(key);
  const latest = replyIn(context.values, await transactions.latest?.(tx, name, isNew), key, fingerprint);
  if (latest !== undefined) return latest;
  const admitting = context.state(CodecUse).admitWork(fingerprint.print !== '', tx);
  if (admitting !== undefined) await admitting;
  const pinned = isNew ? undefined : await transactions.pin?.(tx, name, claimed);
  const add = async (record: Uint8Array): Promise<void> => {
    const adding = isNew ? transactions.add?.(tx, name, record) : pinned?.add(record);
    const isStored = await (adding ?? records.put(name, record, 0n).then(({ stored }) => stored)).catch((error) => {
      throw explainEndedTransaction(key, error);
    });
    if (isStored) return;
    throw invalid(
      `${key} was completed from inside its own work: use a different key there; if the work changes search_path, set { schema }`,
    );
  };
  let result: TransactionResult;
  try {
    result = await addWithFallback(fingerprint, await work(), add);
  } catch (error) {
    if (pinned?.drop !== undefined) await undoing(context.env, () => pinned.drop!());
    throw error;
  }
  if (retention !== undefined) await scheduleExpiry(records, name, { keepMs: retention.keepMs });
  return result;
}

async function addWithFallback(
  fingerprint: Fingerprint,
  { reply, fallback }: Completion,
  add: (record: Uint8Array) => Promise<void>,
): Promise<TransactionResult> {
  try {
    await add(encodeRecord(fingerprint, reply));
    return { reply };
  } catch (refusal) {
    // An error that does not come from the backend means that the record exceeds the maximum length of a string.
    if (fallback === undefined || (refusal instanceof EngineError && !isTooLarge(refusal, reply.length))) throw refusal;
    // If the refusal has aborted the transaction, it explains that better than the next error would.
    await add(encodeRecord(fingerprint, fallback)).catch(() => Promise.reject(refusal));
    return { reply: fallback, refusal };
  }
}

/** The transaction was open when the work started. Whether the work committed it or rolled it back is unknown. */
function explainEndedTransaction(key: string, error: unknown): unknown {
  const hasEnded =
    error instanceof EngineError && error.code === 'invalid-argument' && error.reason !== 'nested-transaction';
  if (!hasEnded) return error;
  const message = `the work for ${key} ended its transaction, so its result was not stored: remove commit and rollback, throw to roll back, and do not swallow errors such as a deadlock`;
  return new EngineError('invalid-argument', message, { outcome: 'unknown', cause: error });
}

/** Rejects with `in-progress` if this process is running the key's work, without waiting for a connection. */
export async function refuseIfRunning<Tx>(context: Context<Tx>, key: string): Promise<void> {
  if (!context.state(OpenWork).has(recordName(key))) return;
  await context.shutdown.throttleRefusal();
  throw inProgress(key);
}

/** Calls `call`, unless another call with the same key is in flight in the application's transaction `tx`. */
export async function aloneIn<Tx, T>(context: Context<Tx>, tx: Tx, key: string, call: () => Promise<T>): Promise<T> {
  const { keysByTransaction } = context.state(OpenWork);
  const keys = keysByTransaction.get(tx) ?? new Set();
  if (keys.has(key)) throw inProgress(key);
  keysByTransaction.set(tx, keys.add(key));
  try {
    return await call();
  } finally {
    keys.delete(key);
    if (keys.size === 0) keysByTransaction.delete(tx);
  }
}

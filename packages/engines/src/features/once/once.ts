/**
 * `shared.once()`: runs a callback once per key, in a transaction if the backend has them and otherwise under a lease.
 */

import { fieldOf, isBytes } from '@quorate/patterns/base';
import type { Transactions } from '../../ports/transactions.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { checkAbove, checkFunction, checkName } from '../../runtime/validation/arguments.ts';
import { refuseReserved } from '../../runtime/validation/reserved-names.ts';
import { criticalSection } from '../lock/critical-section.ts';
import { Callback, notStored } from './callback.ts';
import { claimKey, type KeyRequest } from './claims.ts';
import { OpenWork } from './open-work.ts';
import { NO_CONTENT, recordName, storedFingerprintOf } from './record.ts';
import { retentionFor } from './retention.ts';
import { type Completion, storeResult, writeWithFallback } from './store-result.ts';
import { aloneIn, onceWithin, refuseIfRunning, type TransactionResult, withTransaction } from './transactional.ts';

/** Options of `shared.once()`. */
export interface OnceOptions<Tx = never> {
  /** The content of the request. A later call with the same key and a different body rejects with `mismatch`. */
  readonly body?: string | Uint8Array | undefined;
  /**
   * An open transaction to run in. Roll it back if the call rejects, because it may contain part of the work. By
   * default, a backend with transactions begins and commits its own.
   *
   * Await each query, and close cursors and `copy` streams before the callback returns. On PostgreSQL, each call holds
   * a server lock until the commit, so keep a transaction well below 10,000 calls.
   */
  readonly tx?: Tx | undefined;
  /**
   * On backends without transactions, how long other calls get `in-progress` if this process crashes, in milliseconds.
   * Default 10,000.
   *
   * If the result cannot be stored in time there, the call rejects with the outcome `applied`. Quorate keeps trying for
   * ten minutes or until `close()`, and then warns. Meanwhile another instance can repeat the work.
   */
  readonly ttlMs?: number | undefined;
  /**
   * Timeout for getting a connection and for the requests before the work starts, in milliseconds. With `tx`, your
   * driver's timeouts apply instead. Default 30,000 on backends with transactions, otherwise 5,000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Minimum time to keep the result, in milliseconds. It is deleted some time later, and the key then counts as new.
   * Calls that also set `keepMs` see the expiry immediately, except on etcd and Quorate. Unlimited by default.
   *
   * To delete many results that were stored without it, match your own key prefix, because open sagas keep their step
   * results in the same place. On backends other than SQL, list the keys with
   * `shared.backend.records.list('once/payment:')`, and delete each with `records.put(key, undefined, revision)`. On
   * Redis, `revision` is the write time in microseconds. On PostgreSQL:
   *
   * ```sql
   * delete from quorate_record
   * where key like 'once/payment:%'
   *   and key not in (select key from quorate_expiry)
   *   and rev < extract(epoch from now() - interval '7 days') * 1e6;
   * ```
   */
  readonly keepMs?: number | undefined;
}

export const ONCE: Operation<'once'> = new Operation('once');

/** Returns the result of `fn` for `key`. Every caller, including the first, receives the stored copy. */
export async function once<Tx, T>(
  context: Context<Tx>,
  key: string,
  fn: (tx: Tx) => T | Promise<T>,
  options: OnceOptions<Tx>,
): Promise<T> {
  refuseReserved('key', checkName(key, 'key'));
  checkFunction('fn', fn);
  const callback = new Callback(context, key, fn);
  const run = (): Promise<T> => context.pendingCalls.run(key.length, () => dispatch(context, key, callback, options));
  if (!ONCE.isObserved) return run();
  const call = { engine: context.backend.name, name: key, isRepeated: false };
  return ONCE.trace(call, async () => {
    const result = await run();
    call.isRepeated = callback.completion === undefined;
    return result;
  });
}

export function keyRequestOf<Tx>(
  { backend, values }: Context<Tx>,
  key: string,
  { body, keepMs }: Pick<OnceOptions, 'body' | 'keepMs'>,
): KeyRequest {
  const retention = retentionFor(backend, keepMs);
  if (body !== undefined && typeof body !== 'string' && !isBytes(body))
    throw invalid(`body must be a string or bytes, not ${shown(body)}`);
  const fingerprint = body === undefined ? NO_CONTENT : storedFingerprintOf(values, fingerprintOf([body]));
  return { key, fingerprint, retention };
}

async function dispatch<Tx, T>(
  context: Context<Tx>,
  key: string,
  callback: Callback<Tx, T>,
  options: OnceOptions<Tx>,
): Promise<T> {
  const { tx, timeoutMs } = options;
  const { name, transactions, syncTransactions } = context.backend;
  const request = keyRequestOf(context, key, options);
  if (timeoutMs !== undefined) checkAbove('timeoutMs', timeoutMs, 0);
  if (transactions === undefined) {
    if (tx === undefined) return underLease(context, request, callback, options);
    const message =
      syncTransactions === undefined
        ? `${name} does not support transactions: remove the tx option`
        : `transactions on ${name} are synchronous: use shared.within(tx).once(key, fn)`;
    throw new EngineError('unsupported', message);
  }
  const result =
    tx === undefined
      ? inOwnTransaction(context, transactions, request, callback, timeoutMs)
      : inCallersTransaction(context, transactions, request, callback, tx);
  return context.state(OpenWork).track(result);
}

async function underLease<Tx, T>(
  context: Context<Tx>,
  request: KeyRequest,
  callback: Callback<Tx, T>,
  { ttlMs, timeoutMs }: OnceOptions<Tx>,
): Promise<T> {
  const lockOptions = { ...(ttlMs !== undefined && { ttlMs }), ...(timeoutMs !== undefined && { timeoutMs }) };
  const claim = await claimKey(context, request, lockOptions);
  if (typeof claim === 'string') return callback.resultOf(claim);
  let completion: Completion;
  try {
    completion = await criticalSection(context, () => callback.run(undefined as Tx))(claim.lease);
  } catch (error) {
    // If the release fails, the lease expires. That must not hide the callback's error.
    await claim.drop().catch(() => {});
    throw callback.failureOf(error);
  }
  await claim.keep(completion.reply, completion.fallback).catch((error: unknown) => Promise.reject(notStored(error)));
  return callback.resultOf(completion.reply);
}

async function inCallersTransaction<Tx, T>(
  context: Context<Tx>,
  transactions: Transactions<Tx>,
  request: KeyRequest,
  callback: Callback<Tx, T>,
  tx: Tx,
): Promise<T> {
  const { reply, refusal } = await aloneIn(context, tx, request.key, () =>
    onceWithin(context, transactions, { tx, isNew: false }, request, () => callback.run(tx)),
  ).catch((error: unknown) => Promise.reject(callback.failureOf(error)));
  // Whether the record of an unstorable result survives depends on whether the caller commits.
  return callback.resultOf(reply, 'unknown', refusal);
}

async function inOwnTransaction<Tx, T>(
  context: Context<Tx>,
  transactions: Transactions<Tx>,
  request: KeyRequest,
  callback: Callback<Tx, T>,
  timeoutMs: number | undefined,
): Promise<T> {
  await refuseIfRunning(context, request.key);
  const name = recordName(request.key);
  const { running } = context.state(OpenWork);
  let hasUsedTransaction = (): boolean => true;
  let isCommitting = false;
  let result: TransactionResult;
  try {
    result = await withTransaction(context, transactions, request.key, timeoutMs, async ({ tx, usage, start }) => {
      const work = async (): Promise<Completion> => {
        running.add(name);
        if (usage === undefined) return callback.run(tx);
        const usesBefore = usage.uses;
        hasUsedTransaction = () => usage.uses > usesBefore;
        const completion = await callback.run(tx);
        // Storing the result is about to use the transaction too.
        if (!hasUsedTransaction()) hasUsedTransaction = () => false;
        return completion;
      };
      const uncommitted = await onceWithin(context, transactions, { tx, isNew: true }, request, () => start(work));
      isCommitting = true;
      return uncommitted;
    });
  } catch (error) {
    // The transaction may have failed while the callback is still running.
    const completion = hasUsedTransaction() ? undefined : await callback.completion?.catch(() => undefined);
    if (completion === undefined || hasUsedTransaction()) throw callback.failureOf(error);
    const storing = storeSeparately(context, request, completion);
    // An unconfirmed commit may have left a record that no standby has yet, so finding that record proves nothing.
    if (isCommitting && fieldOf(error, 'outcome') === 'unknown') {
      await storing.catch(() => {});
      throw error;
    }
    await storing;
    // The result is stored, but without the expiry that the caller has asked for.
    if (fieldOf(error, 'code') === 'not-prepared') throw notStored(error);
    result = completion;
  } finally {
    if (callback.completion !== undefined) running.delete(name);
  }
  return callback.resultOf(result.reply, 'applied', result.refusal);
}

/** For work that completed without using its transaction. The rollback has undone nothing, so it must not run again. */
async function storeSeparately<Tx>(
  context: Context<Tx>,
  { key, fingerprint, retention }: KeyRequest,
  completion: Completion,
): Promise<void> {
  const { clock } = context.env;
  const deadline = clock.monotonic() + REQUEST_TIMEOUT_MS;
  const destination = { name: recordName(key), retention, isOverdue: () => clock.monotonic() >= deadline };
  try {
    await writeWithFallback(fingerprint, completion, (record) => storeResult(context, destination, record));
  } catch (error) {
    throw notStored(error);
  }
}

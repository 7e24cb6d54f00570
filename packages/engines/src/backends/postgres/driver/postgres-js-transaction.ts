/**
 * Transactions on postgres.js. Before version 4, a transaction object keeps sending queries on its connection after the
 * transaction has ended, when that connection may belong to another caller.
 */

import type { TransactionWork } from '../../../ports/transactions.ts';
import { settleAll } from '../../../runtime/async/settled.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { type Call, TransactionScope } from '../../sql/transaction-scope.ts';
import type { PostgresClient, PostgresJsClient } from '../client.ts';
import { isInFailedTransaction, isUnsafeTransaction, translatingErrors } from '../errors.ts';
import { watchCancels } from './cancelled-waits.ts';
import { IS_WITHIN } from './in-transaction.ts';
import { isVersion3 } from './postgres-js-pool-adapter.ts';
import { expectCommitted } from './rows.ts';
import { IS_SCOPED } from './unsafe-clients.ts';

export interface PostgresJs extends PostgresJsClient {
  readonly options?: { readonly max_pipeline?: number; readonly max?: number };
  begin(work: (tx: PostgresJsClient) => Promise<void>): Promise<unknown>;
}

/** A query is passed to its `handler` field when it is first awaited. Its text is in `strings`. */
interface LazyQuery {
  [field: PropertyKey]: unknown;
  /** The queries of a batch. */
  readonly parts?: readonly LazyQuery[];
  reject(error: unknown): void;
}

type SavepointCallback = (sql: object) => unknown;

/** The default of `max_pipeline`. */
const PIPELINE = 100;
const STRAY_ROUNDS = 20;

export async function withPostgresJs<T>(
  sql: PostgresJs,
  work: TransactionWork<PostgresClient, T>,
  warnings: Warnings,
): Promise<T> {
  if (isVersion3(sql) && sql.options!.max_pipeline! < PIPELINE) {
    const message =
      'with a small max_pipeline, postgres.js 3 leaves transactions open in its pool and loses later writes: use postgres.js 4 or pg';
    throw new EngineError('unsupported', message);
  }
  const scope = new TransactionScope();
  let isEnded = false;
  let done: { readonly result: T } | undefined;
  let checkReplicated: (() => void) | undefined;
  let failure: { readonly error: unknown } | undefined;
  // If the transaction has ended behind the driver's back, the driver must not see the work settle. It would send a
  // `commit` or `rollback` into another caller's transaction.
  const hangIfEnded = (): Promise<never> | undefined => (isEnded ? new Promise(() => {}) : undefined);
  const end = (): void => {
    isEnded = true;
    scope.end();
  };
  const runWork = async (tx: PostgresJsClient, endWith: (committed: Promise<void>) => void): Promise<void> => {
    try {
      done = { result: await work(scoped(scope, tx, hangIfEnded), scope) };
      checkReplicated = watchCancels(sql, warnings);
      if (isEnded || !isVersion3(sql)) return;
      end();
      endWith(commit(tx));
    } catch (error) {
      failure = { error };
      throw error;
    } finally {
      scope.end();
      await hangIfEnded();
    }
  };
  const transact = (): Promise<unknown> =>
    new Promise((resolve, reject) => {
      sql
        .begin((tx) => runWork(tx, resolve))
        .finally(end)
        .catch((error) =>
          failure === undefined && isUnsafeTransaction(error)
            ? commitStrayTransaction(sql, warnings)
            : Promise.reject(error),
        )
        .then(resolve, reject);
    });
  await translatingErrors(transact).catch((error: unknown) => {
    throw failure === undefined ? error : failure.error;
  });
  checkReplicated?.();
  return done!.result;
}

/**
 * Version 3 does not set a connection aside if `begin` fills its pipeline. Everything that the pool later sends there
 * is acknowledged but never committed. That connection cannot be addressed, so this sends `commit` to all in turn.
 */
async function commitStrayTransaction(sql: PostgresJs, warnings: Warnings): Promise<never> {
  const message =
    'postgres.js 3 began a transaction on a shared connection because its pipelines are full, so other writes on it are not durable until that transaction commits: use postgres.js 4 or pg';
  warnings.emit('QUORATE_POOL', message);
  // After a statement has failed in that transaction, it accepts only `commit` or `rollback`.
  let hasFailed = false;
  const wasOpen = async (): Promise<boolean> => {
    if (hasFailed) return Object(await sql.unsafe('commit')).command === 'ROLLBACK';
    return (await sql.unsafe(`${IS_WITHIN}; commit`)).flat().some((row) => Object.values(row).includes(true));
  };
  for (let round = 0; round < STRAY_ROUNDS; round++) {
    const ends = await settleAll(Array.from({ length: sql.options?.max ?? 1 }, wasOpen));
    if (ends.some((end) => end.status === 'fulfilled' && end.value)) break;
    hasFailed ||= ends.some((end) => end.status === 'rejected' && isInFailedTransaction(end.reason));
  }
  throw new EngineError('unavailable', message, { outcome: 'not-applied' });
}

/**
 * Version 3 commits with a prepared statement, which fails behind a pooler, and then mistakes the rollback for success.
 * The connection returns to the pool by itself after this.
 */
async function commit(tx: PostgresJsClient): Promise<void> {
  expectCommitted(await tx.unsafe('commit'));
}

function scoped<Sql extends object>(
  scope: TransactionScope,
  sql: Sql,
  hangIfEnded: () => unknown,
  isNested: boolean = false,
): Sql {
  const savepoint = async (own: Call, parameters: readonly unknown[]): Promise<unknown> => {
    const refusal = scope.refusal('savepoint');
    if (refusal !== undefined) throw refusal;
    return new Promise((resolve, reject) => {
      const within = (callback: SavepointCallback) => async (inner: object) => {
        try {
          const result = callback(scoped(scope, inner, hangIfEnded, true));
          return await (Array.isArray(result) ? Promise.all(result) : result);
        } catch (error) {
          const hanging = hangIfEnded();
          if (hanging !== undefined) reject(error);
          await hanging;
          throw error;
        }
      };
      const wrapped = parameters.map((each) => (typeof each === 'function' ? within(each as SavepointCallback) : each));
      (own(...wrapped) as Promise<unknown>).then(resolve, reject);
    });
  };
  return new Proxy(sql, {
    apply(target, _, parameters) {
      scope.uses += 1;
      return guarded(scope, (target as Call)(...parameters));
    },
    get(target, property) {
      scope.uses += 1;
      if (property === IS_SCOPED) return true;
      const own = Reflect.get(target, property) as Call;
      if (own === undefined) return own;
      if (property === 'rollback' && !isNested) return () => refusedRollback(scope);
      if (property === 'savepoint' || property === 'begin')
        return (...parameters: unknown[]) => savepoint(own, parameters);
      if (property !== 'unsafe' && property !== 'file' && property !== 'batch') return own;
      return (...parameters: unknown[]) => guarded(scope, own.apply(target, parameters));
    },
  });
}

/** The driver's `rollback()` need not be awaited, so this rejection is marked as handled. `once()` rejects anyway. */
function refusedRollback(scope: TransactionScope): Promise<never> {
  const refused = Promise.reject(scope.refusal('rollback'));
  refused.catch(() => {});
  return refused;
}

/** Bun's client has the same fields, with symbols as keys. */
const fieldOf = (query: LazyQuery, name: string): PropertyKey =>
  Object.getOwnPropertySymbols(query).find(({ description }) => description === name) ?? name;

const beginningOf = (query: LazyQuery): unknown => [query[fieldOf(query, 'strings')]].flat()[0];

/** `value` is whatever `sql` returned: a query, an identifier or a list of values. */
function guarded(scope: TransactionScope, value: unknown): unknown {
  const query = value as LazyQuery;
  const field = fieldOf(query, 'handler');
  const handler = query[field];
  if (typeof handler !== 'function') return value;
  query[field] = new Proxy(handler, {
    apply(send, _, parameters) {
      const refusal = (query.parts ?? [query]).map((part) => scope.refusal(beginningOf(part))).at(-1);
      return refusal === undefined ? Reflect.apply(send, query, parameters) : query.reject(refusal);
    },
  });
  return query;
}

/** Transactions on postgres.js, and on Bun's client, which has the same interface. */
import type { TransactionWork } from '../../../ports/transactions.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { type Call, TransactionScope } from '../../sql/transaction-scope.ts';
import { lacksField } from '../../support/drivers/driver-versions.ts';
import type { PostgresClient, PostgresJsClient } from '../client.ts';
import { translatingErrors } from '../errors.ts';
import { watchCancels } from './cancelled-waits.ts';

export interface PostgresJs extends PostgresJsClient {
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

export async function withPostgresJs<T>(
  sql: PostgresJs,
  work: TransactionWork<PostgresClient, T>,
  warnings: Warnings,
): Promise<T> {
  const scope = new TransactionScope();
  let done: { readonly result: T } | undefined;
  let checkReplicated: (() => void) | undefined;
  let failure: { readonly error: unknown } | undefined;
  const runWork = async (tx: PostgresJsClient): Promise<void> => {
    try {
      done = { result: await work(scoped(scope, tx), scope) };
      checkReplicated = watchCancels(sql, warnings);
    } catch (error) {
      failure = { error };
      throw error;
    } finally {
      scope.end();
    }
  };
  // The errors of the work reach the caller unchanged.
  await translatingErrors(() => sql.begin(runWork).finally(scope.end)).catch((error: unknown) => {
    throw failure === undefined ? error : failure.error;
  });
  checkReplicated?.();
  return done!.result;
}

function scoped<Sql extends object>(scope: TransactionScope, sql: Sql, isNested: boolean = false): Sql {
  const savepoint = async (own: Call, parameters: readonly unknown[]): Promise<unknown> => {
    const refusal = scope.refusal('savepoint');
    if (refusal !== undefined) throw refusal;
    const within = (callback: SavepointCallback) => (inner: object) => callback(scoped(scope, inner, true));
    return own(...parameters.map((each) => (typeof each === 'function' ? within(each as SavepointCallback) : each)));
  };
  return new Proxy(sql, {
    apply(target, _, parameters) {
      scope.uses += 1;
      return guarded(scope, (target as Call)(...parameters));
    },
    get(target, property) {
      scope.uses += 1;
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
  if (typeof handler !== 'function') {
    const isLazy = typeof query['execute'] === 'function';
    if (isLazy) throw lacksField('postgres.js', 'the handler of a query', 'refuse a commit by the work');
    return value;
  }
  query[field] = new Proxy(handler, {
    apply(send, _, parameters) {
      const refusal = (query.parts ?? [query]).map((part) => scope.refusal(beginningOf(part))).at(-1);
      return refusal === undefined ? Reflect.apply(send, query, parameters) : query.reject(refusal);
    },
  });
  return query;
}

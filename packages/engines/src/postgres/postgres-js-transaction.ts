/** A transaction of postgres.js. Before its version 4, that sends on the connection whatever it is asked, also when the transaction is over and somebody else has it. */
import { type Ask, Loan } from '../lent.ts';
import { asked, type PostgresClient, type PostgresJsClient } from './client.ts';

export interface PostgresJs extends PostgresJsClient {
  begin(work: (tx: PostgresJsClient) => Promise<void>): Promise<unknown>;
}

/** Goes to its `handler` when it is first awaited. */
interface LazyQuery {
  readonly strings?: readonly string[];
  handler(query: LazyQuery): unknown;
  reject(error: unknown): void;
}

type Scope = (sql: object) => unknown;

export async function withPostgresJs<T>(sql: PostgresJs, work: (tx: PostgresClient) => Promise<T>): Promise<T> {
  const loan = new Loan();
  let isEnded = false;
  let done: { readonly result: T } | undefined;
  let failure: { readonly error: unknown } | undefined;
  // A connection that breaks ends `begin` while the work goes on. The client must not hear of its end then, for it would send a rollback.
  const unheardIfEnded = (): Promise<never> | undefined => (isEnded ? new Promise(() => {}) : undefined);
  const kept = async (tx: PostgresJsClient): Promise<void> => {
    try {
      done = { result: await work(lend(loan, tx, unheardIfEnded)) };
    } catch (error) {
      failure = { error };
      throw error;
    } finally {
      loan.end();
      await unheardIfEnded();
    }
  };
  const end = (): void => {
    isEnded = true;
    loan.end();
  };
  await asked(() => sql.begin(kept).finally(end)).catch((error: unknown) => {
    throw failure === undefined ? error : failure.error;
  });
  return done!.result;
}

function lend<Sql extends object>(loan: Loan, sql: Sql, unheardIfEnded: () => unknown): Sql {
  const savepoint = async (own: Ask, parameters: readonly unknown[]): Promise<unknown> => {
    const refusal = loan.refusal('savepoint');
    if (refusal !== undefined) throw refusal;
    return new Promise((resolve, reject) => {
      const within = (scope: Scope) => async (inner: object) => {
        try {
          const result = scope(lend(loan, inner, unheardIfEnded));
          return await (Array.isArray(result) ? Promise.all(result) : result);
        } catch (error) {
          const unheard = unheardIfEnded();
          if (unheard !== undefined) reject(error);
          await unheard;
          throw error;
        }
      };
      const lent = parameters.map((each) => (typeof each === 'function' ? within(each as Scope) : each));
      (own(...lent) as Promise<unknown>).then(resolve, reject);
    });
  };
  return new Proxy(sql, {
    apply: (target, _, parameters) => guarded(loan, (target as Ask)(...parameters)),
    get(target, property) {
      const own = Reflect.get(target, property) as Ask;
      if (property === 'savepoint') return (...parameters: unknown[]) => savepoint(own, parameters);
      if (property !== 'unsafe' && property !== 'file') return own;
      return (...parameters: unknown[]) => guarded(loan, own.apply(target, parameters));
    },
  });
}

/** `made`: a query, or a name or values for one. */
function guarded(loan: Loan, made: unknown): unknown {
  const query = made as LazyQuery;
  const { handler } = query;
  if (typeof handler !== 'function') return made;
  query.handler = new Proxy(handler, {
    apply(send, _, parameters) {
      const refusal = loan.refusal(query.strings?.[0]);
      return refusal === undefined ? Reflect.apply(send, query, parameters) : query.reject(refusal);
    },
  });
  return query;
}

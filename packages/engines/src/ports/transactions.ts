import { settle } from '../runtime/async/settled.ts';
import { type EngineEnv, withTimeout } from '../runtime/async/time.ts';
import { type EngineError, invalid } from '../runtime/errors/engine-error.ts';
import type { StoredRecord } from './record-store.ts';

/** The state of one `once()` call after its claim. Each call has its own object. */
export interface Claimed {
  /** The result of `claim`. */
  readonly isMine: boolean;
  /** Whether `run` began the transaction, and nothing else has run in it. */
  readonly isNew: boolean;
  /** True if the caller has set `keepMs`. `find` must then treat an expired record as missing. */
  readonly checksExpiry?: boolean;
}

/** A claimed name, bound to the transaction that is currently open on a connection. */
export interface Pinned {
  /** Stores the name's record unless it exists. Rejects with `invalid-argument` if that transaction has ended. */
  add(value: Uint8Array): Promise<boolean>;
  /** Cleans up when no record will be stored. */
  drop?(): Promise<unknown>;
}

export const anotherTransaction = (): EngineError =>
  invalid('tx is not an open transaction: await once() before you commit or roll back');

/** Tells whether a piece of code has touched a transaction. If it has not, a rollback undoes none of its effects. */
export interface TransactionUsage {
  /** Increases with every access to `tx`, whether or not it sends a statement. */
  readonly uses: number;
}

/**
 * A callback that receives a transaction. With the property, TypeScript compares it bivariantly like any other
 * argument, so that a `Backend<Tx>` can be assigned to a plain `Backend`.
 */
export type TransactionCallback<Tx, T> = ((tx: Tx, usage?: TransactionUsage) => T) & { readonly name?: string };

/** The callback of {@link Transactions.run}. */
export type TransactionWork<Tx, T> = TransactionCallback<Tx, Promise<T>>;

/** Lets `once()` run the work and store its result in one transaction. For backends with `joined`. */
export interface Transactions<Tx> {
  /** The application's database client, which is also used to renew locks. */
  readonly client?: object;
  /**
   * Runs `work` in a new transaction on the application's client. Commits if it resolves. If it rejects, rolls back and
   * rejects with the same error.
   */
  run<T>(work: TransactionWork<Tx, T>): Promise<T>;
  /** Recognises the driver's errors for a conflict between transactions, and for a server that is full or gone. */
  faultOf(error: unknown): 'conflict' | 'outage' | undefined;
  /** Locks `name` until the transaction ends. Never waits: returns false if another transaction has it. */
  claim(tx: Tx, name: string): Promise<boolean>;
  /**
   * Reads the committed record after `claim`. For databases in which an ordinary read would change what the work sees.
   */
  find?(tx: Tx, name: string, claimed: Claimed): Promise<StoredRecord | undefined>;
  /**
   * Reads the latest committed record of a claimed name, which the transaction's snapshot may hide. `isNew` means that
   * nothing was read before the claim. Rejects if a newer record exists but cannot be read; the transaction must then
   * be retried.
   */
  latest?(tx: Tx, name: string, isNew: boolean): Promise<StoredRecord | undefined>;
  /**
   * Called when a stored result is returned. Makes the commit wait for standbys, because a restart may have interrupted
   * that wait in the transaction that wrote the record.
   */
  confirm?(tx: Tx, name: string): Promise<void>;
  /**
   * Stores the record of a claimed name unless it exists, in a transaction begun by `run`. Rejects with
   * `invalid-argument` if the work has ended that transaction and begun another. Without this method, `run` detects
   * that.
   */
  add?(tx: Tx, name: string, value: Uint8Array): Promise<boolean>;
  /**
   * Binds the claim to the caller's own transaction, just before the work. If the caller rolls back meanwhile, this
   * prevents the next user of the connection from committing the result.
   */
  pin?(tx: Tx, name: string, claimed: Claimed): Promise<Pinned>;
}

/** Timeout of a rollback, which queues behind anything that the work has left open, such as a cursor. */
export const ROLLBACK_MS = 5000;

/**
 * Waits up to `ROLLBACK_MS` for `undo`, which keeps running afterwards, and returns whether it has ended. Its errors
 * are ignored so that they cannot hide the error of the work.
 */
export function undoing(env: EngineEnv, undo: () => Promise<unknown>): Promise<boolean> {
  return withTimeout(env, ROLLBACK_MS, 'undoing', () => settle(undo())).then(
    () => true,
    () => false,
  );
}

/**
 * Transactions on a database whose driver is synchronous, such as SQLite. Such a transaction ends when its callback
 * returns, so an asynchronous call would miss it.
 */

import { fieldOf } from '@quorate/patterns/base';
import { asUnknown, type EngineError, invalid } from '../runtime/errors/engine-error.ts';
import type { JournalWrite } from './journal-store.ts';
import type { OutboxMessage } from './outbox-store.ts';
import type { AddedIds, NewQueueJob, QueueClaim } from './queue-store.ts';
import type { LogStore, RecordStore } from './record-store.ts';
import type { StreamAppend, StreamRefusal, StreamWrite } from './stream-store.ts';
import type { TransactionCallback } from './transactions.ts';

/** The methods of a store, returning their results directly and throwing their errors. */
export type Synchronous<Store> = {
  readonly [Name in keyof Store]-?: NonNullable<Store[Name]> extends (...parameters: infer P) => Promise<infer Result>
    ? (...parameters: P) => Result
    : never;
};

/** The stores whose writes commit or roll back with one open transaction. A call that throws has changed nothing. */
export interface SyncStores {
  /** Throws `lease-lost` unless the lease is held. It cannot be taken over until the transaction ends. */
  guard(name: string, token: bigint): void;
  /** Calls `work`. If it throws, undoes its writes, including the application's, and leaves the transaction open. */
  savepoint<T>(work: () => T): T;
  /** Whether anyone holds the lease. */
  isHeld(name: string): boolean;
  /** See {@link RecordStore}. */
  readonly records: Synchronous<Pick<RecordStore, 'get' | 'put' | 'removeIfOver'>>;
  /** See {@link LogStore}. */
  readonly logs: Synchronous<Omit<LogStore, 'readEach'>>;
  /** The writes of `OutboxStore`. */
  readonly outboxes: {
    /** Stores messages in order. */
    append(outbox: string, messages: readonly OutboxMessage[]): void;
  };
  /** The writes of `StreamStore`. */
  readonly streams: {
    /** Stores events in order. */
    append(stream: string, append: StreamAppend): StreamRefusal | undefined;
    /** Changes a record. Returns false unless it has the expected version. */
    swap(stream: string, write: StreamWrite): boolean;
  };
  /** The writes of `QueueStore`. */
  readonly queues: {
    /** Stores jobs, and returns for each its id, or that of the job that made it a duplicate. */
    add(queue: string, jobs: readonly NewQueueJob[]): AddedIds;
    /** Completes a job. Returns false if the claim has ended. */
    complete(queue: string, claim: QueueClaim, result: string | undefined): boolean;
    /** Stores a record of a job's journal, like `appendWithin`. */
    append(queue: string, write: JournalWrite): boolean;
    /** Returns the payload of a job, like `payloadWithin`. */
    payload(queue: string, id: string): string | undefined;
  };
}

/** The synchronous variant of `Transactions`. A backend has at most one of the two. */
export interface SyncTransactions<Tx> {
  /**
   * Waits for the write lock without blocking the event loop, calls `work` once in a new transaction, and commits. If
   * `work` throws, rolls back and rejects with the same error. If it returns a promise, rolls back and rejects with
   * `invalid-argument` and the outcome `unknown`.
   *
   * @param signal Ends the wait for the lock.
   */
  run<T>(work: TransactionCallback<Tx, T>, signal?: AbortSignal): Promise<T>;
  /** Returns the stores of `tx`. Each of their methods throws `invalid-argument` unless a transaction is open. */
  within(tx: Tx): SyncStores;
}

/**
 * Returns the result of an application's callback, and throws `invalid-argument` if it is a promise.
 *
 * @param mayWrite Whether the callback has the connection. The rest of its work then runs after the rollback, and
 * commits by itself, so the outcome is unknown.
 */
export function expectSynchronous<T>(what: string, result: T, mayWrite: boolean = true): T {
  if (typeof fieldOf(result, 'then') !== 'function') return result;
  // The caller gets the error below. The callback's own failure is usually a consequence, and would end the process.
  Promise.resolve(result).catch(() => {});
  throw mayWrite ? asUnknown(notSynchronous(what)) : notSynchronous(what);
}

export const notSynchronous = (what: string): EngineError =>
  invalid(
    `${what} is asynchronous, but transactions on this database cannot await: do that before the transaction, and use shared.within(tx) inside it`,
  );

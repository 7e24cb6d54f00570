import { type EngineError, invalid } from '../engine-error.ts';
import type { Backend, StoredRecord } from '../ports.ts';
import { endOf } from '../settled.ts';
import { type EngineEnv, limited } from '../world.ts';

/** One object for a call. */
export interface Claimed {
  /** What `claim` has said. */
  readonly isMine: boolean;
  /** The transaction is one of `run`, in which nothing else was done. */
  readonly isNew: boolean;
}

/** A claimed name in one transaction of a connection. */
export interface Pinned {
  /** Stores its record, unless there is one. Rejects with `anotherTransaction` when that has ended. */
  add(value: Uint8Array): Promise<boolean>;
  /** There will be no record. */
  drop?(): Promise<unknown>;
}

export const anotherTransaction = (): EngineError =>
  invalid('tx is not an open transaction: await once() before you commit or roll back');

/** What an engine with `joined` has besides, so that work and the record of its answer are one transaction. */
export interface Transactions<Tx> {
  /** The application's client, over which locks are renewed, too. */
  readonly client?: object;
  /** Begins one on the application's client. Commits when `work` resolves, rolls back and rejects with the same error when it rejects. */
  run<T>(work: (tx: Tx) => Promise<T>): Promise<T>;
  /** Nobody else gets that name until the transaction has ended. Never waits: false when somebody has it. */
  claim(tx: Tx, name: string): Promise<boolean>;
  /** The committed record of a name, after `claim`: where reading it in the usual way would change what the work sees. */
  find?(tx: Tx, name: string, claimed: Claimed): Promise<StoredRecord | undefined>;
  /**
   * The record of a name that was claimed, as it was committed last. Servers show a transaction what there was when it began to look, and hide what has come since. `isNew`:
   * nothing was looked at before the claim. Rejects when all that can be known is that there is another: then the transaction must begin anew.
   */
  latest?(tx: Tx, name: string, isNew: boolean): Promise<StoredRecord | undefined>;
  /** The record of that name was found, and is given as an answer: the commit is to wait for standbys as that of its writer had to, whom a restart may have cut short. */
  confirm?(tx: Tx, name: string): Promise<void>;
  /** For one of `run`: stores the record of a claimed name, unless there is one. Rejects with `invalid-argument` when the work has ended it and begun another. Without it, `run` notices that. */
  add?(tx: Tx, name: string, value: Uint8Array): Promise<boolean>;
  /** For one of the caller, right before the work. He may roll it back meanwhile, and the answer would be committed by the next user of its connection. */
  pin?(tx: Tx, name: string, claimed: Claimed): Promise<Pinned>;
}

export interface TransactionalEngine<Tx> extends Backend<Tx> {
  readonly transactions?: Transactions<Tx>;
}

/** It waits behind whatever the work has left open, as a cursor. */
export const ROLLBACK_MS = 5000;

/** Waits that long at most, while `undo` goes on; says whether it has ended. No error of it hides that of the work. */
export function undoing(env: EngineEnv, undo: () => Promise<unknown>): Promise<boolean> {
  return limited(env, ROLLBACK_MS, 'undoing', () => endOf(undo())).then(
    () => true,
    () => false,
  );
}

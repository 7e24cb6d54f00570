/** An experiment that kills a node of the simulated transactional store during a transfer between two ranges. */
import type { Control, ExperimentText, Look, Picture, Result } from '../experiment.ts';

export const OPENING_BALANCE = 100;
export const AMOUNT = 10;

/** Ann's range is the transaction's home, which records the outcome. Bob's range is the other participant. */
export type Account = 'ann' | 'bob';

export interface Fault {
  /** The coordinator, or the leader of an account's range. */
  readonly victim: 'coordinator' | Account | 'nobody';
  /** The kill follows the first `prepare` or the first `commit` that a leader applies. */
  readonly after: 'prepare' | 'commit';
}

export type Change =
  | { readonly kind: 'began' | 'killed'; readonly node: string }
  | { readonly kind: 'elected'; readonly node: string; readonly account: Account }
  /** Bob's range has prepared, or has applied the outcome. */
  | { readonly kind: 'locked' | 'unlocked' }
  /** Ann's range has recorded the outcome of an attempt. */
  | { readonly kind: 'aborted' | 'committed' }
  /** The client's call has returned. `error` is absent if it succeeded. */
  | { readonly kind: 'returned'; readonly error?: string };

/** Times count from the start of the transfer. */
export type TransferEvent = Change & { readonly atMs: number };

/** Both balances, read in one snapshot by another client. */
export type Audit = Readonly<Record<Account, number>> & { readonly atMs: number };

/** What one run observed. */
export interface TransferRecord {
  readonly fault: Fault;
  /** The leaders before the fault. */
  readonly leaders: Readonly<Record<Account, string>>;
  readonly events: readonly TransferEvent[];
  /** The last one began after the transfer had finished. */
  readonly audits: readonly Audit[];
}

export type FromTransferWorker = { readonly record: TransferRecord } | { readonly problem: string };

export interface TransferResult extends Result {
  readonly picture: Picture;
  readonly log: readonly { readonly atMs: number; readonly text: string; readonly look: Look }[];
}

export interface TransferExperiment extends ExperimentText {
  readonly kind: 'transfer';
  readonly controls: readonly Control[];
  /** Returns the fault that the controls' values select. */
  faultOf(...values: readonly number[]): Fault;
  read(record: TransferRecord): TransferResult;
}

/**
 * Checks proofs. A failover can lose the last records of a run's journal. The run's worker may still write to the run's
 * parent or children afterwards. So each write to a parent or child names a record in the sender's journal, and counts
 * only if that record is stored. The record is older than the write, so any later failover that keeps the write keeps
 * the record too. See docs/internals/workflows.md#parents-and-children.
 */
import type { Context } from '../../../runtime/context.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { microtasksDrained } from '../../../runtime/process/microtasks.ts';
import { listStartsOf } from './format/generations.ts';
import type { Proof } from './format/run.ts';
import { RunStores } from './run-store.ts';

/**
 * Returns the digest by which a proof identifies a journal record. It normalises the record's JSON first, because a
 * store may return the JSON in a different format than it was written in.
 */
export const digestOf = (jobId: string, position: number, record: string): string =>
  fingerprintOf([`${jobId} ${position} ${JSON.stringify(JSON.parse(record))}`]).slice(0, 16);

/**
 * Whether the journal record that `proof` identifies is stored. Call this only after reading the message or job that
 * carries the proof. The sender stores the record before that message or job, so an earlier check could miss it.
 */
export async function isProven(context: Context<unknown>, proof: Proof): Promise<boolean> {
  const { workflow, jobId, position, digest } = proof;
  const read = { id: jobId, list: 'journal', from: position, limit: 1 } as const;
  const [record] = (await context.state(RunStores).of(workflow).read(read)).records;
  return record !== undefined && digestOf(jobId, position, record) === digest;
}

/**
 * The state of the journal record that a `Proof` identifies.
 *
 * - `stored`: the record exists.
 * - `lost`: a failover has lost the record.
 * - `gone`: a restart or the deletion of its run has removed that part of the journal, so its fate is unknown.
 */
export type ProofState = 'stored' | 'lost' | 'gone';

async function stateOf(context: Context<unknown>, proof: Proof): Promise<ProofState> {
  if (await isProven(context, proof)) return 'stored';
  const job = await context.state(RunStores).of(proof.workflow).job(proof.jobId);
  if (job === undefined) return context.serverClock.now() < (proof.keptUntilMs ?? 0) ? 'lost' : 'gone';
  return listStartsOf(job).journal <= proof.position ? 'lost' : 'gone';
}

export const isLost = async (context: Context<unknown>, proof: Proof): Promise<boolean> =>
  (await stateOf(context, proof)) === 'lost';

/**
 * Checks that the journal record in which a parent announced a child is still stored. Children that were started
 * together have a proof of the same record, so simultaneous checks of one proof share a read.
 */
export class ParentChecks {
  readonly #context: Context<unknown>;
  /**
   * The checks that have not sent their read yet, by the digest of their proof. Only these can be shared. A read that
   * is already in flight could show the journal as it was before another child was started.
   */
  readonly #waiting = new Map<string, Promise<ProofState>>();

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  stateOf(proof: Proof): Promise<ProofState> {
    const check = this.#waiting.get(proof.digest) ?? this.#check(proof);
    this.#waiting.set(proof.digest, check);
    return check;
  }

  async #check(proof: Proof): Promise<ProofState> {
    await microtasksDrained();
    this.#waiting.delete(proof.digest);
    // An infinite `keptUntilMs` makes `stateOf` return `lost` instead of `gone` if the parent's job is missing. The
    // failover that lost the record may have lost that job too.
    return stateOf(this.#context, { ...proof, keptUntilMs: Number.POSITIVE_INFINITY });
  }
}

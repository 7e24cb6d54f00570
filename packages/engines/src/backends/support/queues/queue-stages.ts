import type { EndedJobState, FinishedJobState, QueueJobState, QueueRetention } from '../../../ports/queue-store.ts';

/**
 * Where a store keeps a job. Each stage is a separate index, so that it can be counted and listed without a scan.
 *
 * - `ready`, `suspect`: it can be claimed.
 * - `blocked`: it is due, but has no slot of its key.
 * - `delayed`: it was not due when it was last changed, whether or not it has a slot.
 * - `expired`: only its id is left.
 */
export type JobStage = 'ready' | 'suspect' | 'blocked' | 'delayed' | 'running' | EndedJobState;

export const FINISHED_STATES: readonly FinishedJobState[] = ['completed', 'dead', 'cancelled'];
export const ENDED_STATES: readonly EndedJobState[] = [...FINISHED_STATES, 'expired'];

/**
 * The distance between the ranks of two consecutive job versions. The SQL stores order claimable jobs by their rank,
 * which is `version * VERSION_STEP - priority`. The jobs of one version are then one range of the index.
 */
export const VERSION_STEP = 4096;

/** The rank of a version's jobs that have the default priority. */
export const rankOf = (version: number): bigint => BigInt(version) * BigInt(VERSION_STEP);

/** How long the jobs in a state are kept, and how many. */
export function retentionOf(
  state: EndedJobState,
  { keepMs, keepDeadMs, keepIdsMs = keepMs, keepMax, keepCancelledMax = keepMax, keepDeadMax }: QueueRetention,
): { readonly ms: number; readonly max: number | undefined } {
  if (state === 'expired') return { ms: keepIdsMs, max: undefined };
  if (state === 'cancelled') return { ms: keepMs, max: keepCancelledMax };
  return state === 'dead' ? { ms: keepDeadMs, max: keepDeadMax } : { ms: keepMs, max: keepMax };
}

/**
 * The stages that make up the public state `waiting`. In the stage `delayed`, only the jobs that are due count. A job
 * moves through the stages in this order, so a listing in the same order skips no job.
 */
export const WAITING_STAGES: readonly JobStage[] = ['delayed', 'blocked', 'suspect', 'ready'];

export const isFinished = (stage: string): stage is FinishedJobState =>
  stage === 'completed' || stage === 'dead' || stage === 'cancelled';

export const hasEnded = (stage: string): stage is EndedJobState => isFinished(stage) || stage === 'expired';

export function publicState(stage: JobStage, isDue: boolean): QueueJobState {
  if (stage === 'running' || isFinished(stage)) return stage;
  return stage === 'delayed' && !isDue ? 'delayed' : 'waiting';
}

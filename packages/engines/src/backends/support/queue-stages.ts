import type { FinishedJobState, QueueJobState } from '../../ports/queue-store.ts';

/**
 * Where a store keeps a job. Each stage is a separate index, so that it can be counted and listed without a scan.
 *
 * - `ready`, `suspect`: it can be claimed.
 * - `blocked`: it is due, but has no slot of its key.
 * - `delayed`: it was not due when it was last changed, whether or not it has a slot.
 */
export type JobStage = 'ready' | 'suspect' | 'blocked' | 'delayed' | 'running' | FinishedJobState;

export const FINISHED_STATES: readonly FinishedJobState[] = ['completed', 'dead', 'cancelled'];

/**
 * The stages of `waiting` jobs. Of `delayed`, only the jobs that are due belong to them. A job moves through them in
 * this order, so a listing that follows it skips none.
 */
export const WAITING_STAGES: readonly JobStage[] = ['delayed', 'blocked', 'suspect', 'ready'];

export const isFinished = (stage: string): stage is FinishedJobState =>
  stage === 'completed' || stage === 'dead' || stage === 'cancelled';

export function publicState(stage: JobStage, isDue: boolean): QueueJobState {
  if (stage === 'running' || isFinished(stage)) return stage;
  return stage === 'delayed' && !isDue ? 'delayed' : 'waiting';
}

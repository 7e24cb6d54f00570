/** Decides whether an inbox accepts a record. PostgreSQL and Redis apply the same rule on the server. */
import type { InboxResult, InboxWrite } from '../../../ports/journal-store.ts';
import type { JobStage } from './queue-stages.ts';

export interface InboxState {
  readonly stage: JobStage;
  readonly isClosed: boolean;
  /** The number of signals in the inbox. `signalBytes` is their total size. */
  readonly signals: number;
  readonly signalBytes: number;
}

/**
 * Decides whether a job's inbox accepts a write, and returns the result to report. It stores nothing.
 *
 * @param state Undefined if the job does not exist.
 */
export function inboxResultOf(state: InboxState | undefined, { signals }: InboxWrite): InboxResult {
  if (state === undefined) return 'ended';
  const hasEnded = state.stage === 'completed' || state.stage === 'cancelled' || (signals && state.isClosed);
  if (hasEnded && !signals?.isLate) return 'ended';
  const isFull =
    signals &&
    (state.signals + signals.count > signals.countMax || state.signalBytes + signals.sizeBytes > signals.sizeMaxBytes);
  if (isFull) return 'full';
  return state.stage === 'dead' ? 'stuck' : 'stored';
}

export const isStored = (result: InboxResult): boolean => result === 'stored' || result === 'stuck';

/**
 * Encodes the search index of workflow runs as sorted keys of the form `<term>/<position>`. A job has one key for each
 * of its search terms. It has one more key for its phase, with the term `#<phase>`.
 */
import type { JobIndexEntry, JobIndexSearch, JobPhase } from '../../../ports/job-index.ts';
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { isFinished } from './queue-stages.ts';

/**
 * How a workflow run has ended, if it failed or was cancelled. In both cases its job is stored with the state
 * `cancelled` and a result, so the job's state does not tell them apart.
 */
export type JobEnding = 'failed' | 'cancelled';

export function endingOf(outcome: QueueOutcome): JobEnding | undefined {
  if (outcome.kind !== 'complete' || outcome.isAbandoned !== true) return undefined;
  return outcome.hasFailed === true ? 'failed' : 'cancelled';
}

export const endingIn = (phase: JobPhase): JobEnding | undefined =>
  phase === 'failed' || phase === 'cancelled' ? phase : undefined;

/** Whether the jobs in this phase have the state `cancelled`. */
export const isCancelled = (phase: JobPhase): boolean => phase === 'terminated' || endingIn(phase) !== undefined;

export function phaseOf(stage: string, ending: JobEnding | undefined): JobPhase {
  if (stage === 'cancelled') return ending ?? 'terminated';
  return isFinished(stage) ? stage : 'open';
}

/** Joins the index terms of a job into the single space-separated text that stores keep. */
export const termsText = (terms: readonly string[] | undefined): string | undefined => terms?.join(' ');

export const entryOf = (terms: string, phase: JobPhase, position: string): JobIndexEntry => ({
  terms: terms.split(' '),
  phase,
  position,
});

export const keysOf = ({ terms, phase, position }: JobIndexEntry): string[] =>
  [`#${phase}`, ...terms].map((term) => `${term}/${position}`);

export const positionIn = (key: string): string => key.slice(key.lastIndexOf('/') + 1);

/** The keys from `from` up to, but not including, `to`. */
export interface KeyRange {
  readonly from: string;
  readonly to: string;
  readonly isReversed: boolean;
}

export function keyRangeOf(search: JobIndexSearch): KeyRange {
  if ('prefix' in search) return { from: search.prefix, to: `${search.prefix}~`, isReversed: false };
  const { after = '', before = '~', isReversed } = search;
  const term = 'phase' in search ? `#${search.phase}` : search.term;
  return { from: `${term}/${after}!`, to: `${term}/${before}`, isReversed };
}

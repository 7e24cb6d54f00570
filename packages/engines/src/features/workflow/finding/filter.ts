/** What the application asks for when it finds runs, and its translation into the terms of the index. */
import type { JobPhase } from '../../../ports/job-index.ts';
import type { QueueJobState } from '../../../ports/queue-store.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { checkName, type Names } from '../../../runtime/validation/arguments.ts';
import { JOB_STATES, type WorkflowRunState, type WorkflowRunSummary } from '../run-info.ts';
import { keyTerm, tagTerm } from './terms.ts';

/** Selects runs. A run must meet all conditions that are set. */
export interface WorkflowRunFilter {
  /** The run is in this state. */
  readonly state?: WorkflowRunState;
  /** It was started with this key. */
  readonly key?: string;
  /** It has this tag. */
  readonly tag?: string;
  /** Its id starts with this text. */
  readonly idPrefix?: string;
  /** It was started at this time or later. */
  readonly since?: Date;
  /** It was started before this time. */
  readonly until?: Date;
}

/** Options of {@link WorkflowRuns.find}. */
export interface WorkflowFindOptions extends WorkflowRunFilter {
  /** The maximum number of runs, up to 1,000. Default 100. */
  readonly limit?: number | undefined;
  /** The `next` or `previous` of another page with the same filter. */
  readonly cursor?: string | undefined;
  /** A run with a larger input or result is returned without either, as `isAbridged`. */
  readonly valueMaxBytes?: number | undefined;
}

/** Options of {@link WorkflowRuns.counts}. */
export interface WorkflowCountOptions extends Omit<WorkflowRunFilter, 'state'> {
  /** Each count stops at this number. Unlimited by default. */
  readonly limit?: number | undefined;
}

/** The result of {@link WorkflowRuns.find}. */
export interface WorkflowRunPage<I = unknown, R = unknown> {
  /** The runs, newest first. */
  readonly runs: readonly WorkflowRunSummary<I, R>[];
  /** The cursor of the page with older runs, unless this is the last. */
  readonly next: string | undefined;
  /** The cursor of the page with newer runs, unless this is the first. */
  readonly previous?: string;
}

/** The conditions other than the state. */
export const CONDITIONS: Names<Omit<WorkflowRunFilter, 'state'>> = {
  key: true,
  tag: true,
  idPrefix: true,
  since: true,
  until: true,
};

/** A filter as the index understands it. */
export interface RunQuery {
  readonly terms: readonly string[];
  readonly phase?: JobPhase | undefined;
  /** Narrows the phase `open`. */
  readonly state?: QueueJobState | undefined;
  readonly idPrefix?: string | undefined;
  /** The bounds of the positions, as in a `JobIndexRange`. */
  readonly after?: string | undefined;
  readonly before?: string | undefined;
  readonly isReversed: boolean;
}

export const RUN_STATES = /* @__PURE__ */ Object.keys(JOB_STATES) as readonly WorkflowRunState[];

export function checkState(state: WorkflowRunState): WorkflowRunState {
  if (RUN_STATES.includes(state)) return state;
  throw invalid(`state must be one of ${RUN_STATES.join(', ')}, not ${shown(state)}`);
}

export function phaseOf(state: WorkflowRunState): JobPhase {
  if (state === 'queued' || state === 'running' || state === 'waiting') return 'open';
  return state === 'stuck' ? 'dead' : state;
}

export function inState(query: RunQuery, state: WorkflowRunState): RunQuery {
  const phase = phaseOf(state);
  return { ...query, phase, state: phase === 'open' ? JOB_STATES[state] : undefined };
}

function boundOf(what: string, time: Date | undefined): string | undefined {
  if (time === undefined) return undefined;
  if (!(time instanceof Date) || Number.isNaN(time.getTime()))
    throw invalid(`${what} must be a valid Date, not ${shown(time)}`);
  return Math.max(0, time.getTime()).toString(16).padStart(14, '0');
}

/** Validates a filter, and returns the query for its runs, newest first. */
export function queryOf({ state, key, tag, idPrefix, since, until }: WorkflowRunFilter): RunQuery {
  const terms: string[] = [];
  if (key !== undefined) terms.push(keyTerm(checkName(key, 'key')));
  if (tag !== undefined) terms.push(tagTerm(checkName(tag, 'tag')));
  const query: RunQuery = {
    terms,
    idPrefix: idPrefix === undefined ? undefined : checkName(idPrefix, 'idPrefix') || undefined,
    after: boundOf('since', since),
    before: boundOf('until', until),
    isReversed: true,
  };
  return state === undefined ? query : inState(query, checkState(state));
}

/** Whether the query selects every run. */
export const isUnfiltered = ({ terms, phase, idPrefix, after, before }: RunQuery): boolean =>
  terms.length === 0 && (phase ?? idPrefix ?? after ?? before) === undefined;

/** Returns the query for the runs that follow a position in the query's order. */
export function beyond(query: RunQuery, position: string): RunQuery {
  const { after = position, before = position } = query;
  if (query.isReversed) return { ...query, before: before < position ? before : position };
  return { ...query, after: after > position ? after : position };
}

/** The filters and options for finding runs, and their conversion to queries on the index of runs. */
import type { JobPhase } from '../../../ports/job-index.ts';
import type { FinishRange, QueueJobState } from '../../../ports/queue-store.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { checkName } from '../../../runtime/validation/arguments.ts';
import type { PointInTime } from '../../../runtime/validation/times.ts';
import { checkReverse, finishRangeOf, timeBoundOf } from '../../queue/management/finish-range.ts';
import { checkErrorGroup } from '../../stats/error-groups.ts';
import type { WorkflowRunState } from '../definition/run-state.ts';
import { JOB_STATES } from '../storage/format/outcome.ts';
import { keyTerm, tagTerm } from '../storage/format/terms.ts';
import type { WorkflowRunSummary } from './run-info.ts';

/** Selects runs. A run must meet all conditions that are set. */
export interface WorkflowRunFilter {
  /** The run is in this state. */
  readonly state?: WorkflowRunState;
  /** The run was started with this key. */
  readonly key?: string;
  /** The run has this tag. */
  readonly tag?: string;
  /** The run's id starts with this text. */
  readonly idPrefix?: string;
  /** The run was started at this time or later. */
  readonly since?: PointInTime;
  /** The run was started before this time. */
  readonly until?: PointInTime;
  /** The run finished or became stuck at this time or later. */
  readonly finishedSince?: PointInTime;
  /** The run finished or became stuck before this time. */
  readonly finishedUntil?: PointInTime;
  /**
   * The run has failed, is stuck or retries a step with an error of this group: an `id` from the `errors` of `stats()`.
   * Errors have no index, so the other failed and unfinished runs are read too.
   */
  readonly errorGroup?: string;
}

type FormField = 'state' | 'since' | 'until' | 'finishedSince' | 'finishedUntil';
type FormFields = { readonly [Name in FormField]?: WorkflowRunFilter[Name] | undefined };

/** Selects the runs of a listing. Its state and its times may also be undefined, which selects all. */
export interface WorkflowListFilter extends Omit<WorkflowRunFilter, FormField>, FormFields {}

/** Options of {@link WorkflowRuns.find}. */
export interface WorkflowFindOptions extends WorkflowListFilter {
  /**
   * The time by which the runs are sorted. With `finished`, runs without a `finishedAt` are left out. Default
   * `started`.
   */
  readonly orderBy?: 'started' | 'finished' | undefined;
  /** Lists the earliest first. */
  readonly reverse?: boolean | undefined;
  /** The maximum number of runs, up to 1,000. Default 100. */
  readonly limit?: number | undefined;
  /** The `next` or `previous` of another page with the same filter and order. */
  readonly cursor?: string | undefined;
  /**
   * The size limit for a run's input and for its result. If either is larger, both are omitted, and the run has
   * `isAbridged` set.
   */
  readonly valueMaxBytes?: number | undefined;
}

/** Options of {@link WorkflowRuns.counts}. */
export interface WorkflowCountOptions extends WorkflowListFilter {
  /** Each count stops at this number. By default, only those of finished runs without a filter stop, at 100,000. */
  readonly limit?: number | undefined;
}

/** The result of {@link WorkflowRuns.find}. */
export interface WorkflowRunPage<I = unknown, R = unknown> {
  /** The runs, by default newest first. */
  readonly runs: readonly WorkflowRunSummary<I, R>[];
  /** The cursor of the following page, unless this is the last. */
  readonly next: string | undefined;
  /** The cursor of the preceding page, unless this is the first. */
  readonly previous?: string;
}

/** A `WorkflowRunFilter` and a sort order, converted to a query on the index of runs. */
export interface RunQuery {
  readonly terms: readonly string[];
  readonly phase?: JobPhase | undefined;
  /** If set, only runs whose job has this state match. It is set only if `phase` is `open`. */
  readonly state?: QueueJobState | undefined;
  readonly idPrefix?: string | undefined;
  /** `search()` checks it, and `matches()` does not, because it needs the run's result. */
  readonly errorGroup?: string | undefined;
  /**
   * Exclusive bounds on a run's sort key (`JobIndexEntry.position`), which begins with the run's start time. See
   * `JobIndexRange`.
   */
  readonly after?: string | undefined;
  readonly before?: string | undefined;
  /**
   * If set, only runs that finished or became stuck in this time range match. `{}` matches all finished and stuck runs.
   */
  readonly finished?: Omit<FinishRange, 'isEarliestFirst'> | undefined;
  /** Whether the runs are sorted by the time at which they finished. It requires `finished`. */
  readonly isByFinish?: boolean | undefined;
  /** For paging with `isByFinish`: only runs sorted after this `finishPositionOf()` value match. */
  readonly lastFinish?: string | undefined;
  /** Whether the latest run comes first. */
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

/** A run's sort key in the index starts with a time, written with this many hexadecimal digits. */
export const TIME_DIGITS = 14;
/** It ends with the id of the run's job. */
export const ID_LENGTH = 24;
export const timeDigits = (ms: number): string => ms.toString(16).padStart(TIME_DIGITS, '0');

function boundOf(what: string, time: PointInTime | undefined): string | undefined {
  const ms = timeBoundOf(what, time);
  return ms === undefined ? undefined : timeDigits(ms);
}

/** Validates a filter, and returns the query for its runs, newest first. */
export function queryOf(filter: WorkflowListFilter): RunQuery {
  const { state, key, tag, idPrefix, since, until } = filter;
  const terms: string[] = [];
  if (key !== undefined) terms.push(keyTerm(checkName(key, 'key')));
  if (tag !== undefined) terms.push(tagTerm(checkName(tag, 'tag')));
  const query: RunQuery = {
    terms,
    idPrefix: idPrefix === undefined ? undefined : checkName(idPrefix, 'idPrefix') || undefined,
    after: boundOf('since', since),
    before: boundOf('until', until),
    finished: finishRangeOf(filter),
    errorGroup: checkErrorGroup(filter.errorGroup),
    isReversed: true,
  };
  return state === undefined ? query : inState(query, checkState(state));
}

/** Like `queryOf`, in the order that the options ask for. */
export function orderedQueryOf(options: WorkflowFindOptions): RunQuery {
  const { orderBy = 'started', reverse } = options;
  if (orderBy !== 'started' && orderBy !== 'finished')
    throw invalid(`orderBy must be started or finished, not ${shown(orderBy)}`);
  const query = { ...queryOf(options), isReversed: !checkReverse(reverse) };
  return orderBy === 'started' ? query : { ...query, finished: query.finished ?? {}, isByFinish: true };
}

/** Whether the query selects every run. */
export const isUnfiltered = ({ terms, phase, idPrefix, after, before, finished, errorGroup }: RunQuery): boolean =>
  terms.length === 0 && (phase ?? idPrefix ?? after ?? before ?? finished ?? errorGroup) === undefined;

/** Narrows `query` to the runs that come after the sort key `position`, in the query's order. */
export function beyond(query: RunQuery, position: string): RunQuery {
  if (query.isByFinish) return { ...query, lastFinish: position };
  const { after = position, before = position } = query;
  if (query.isReversed) return { ...query, before: before < position ? before : position };
  return { ...query, after: after > position ? after : position };
}

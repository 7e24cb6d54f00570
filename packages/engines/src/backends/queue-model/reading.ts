/** The queries of the queue model. They change nothing. */
import type { DueQuery } from '../../ports/due-work.ts';
import type {
  FinishRange,
  KeyedJobs,
  QueueCounts,
  QueueJobState,
  StateLimits,
  StoredQueueJob,
} from '../../ports/queue-store.ts';
import { CLAIM_MAX_BYTES, checkCursor, invalidCursor } from '../support/queues/queue-limits.ts';
import {
  ENDED_STATES,
  isFinished,
  type JobStage,
  retentionOf,
  WAITING_STAGES,
} from '../support/queues/queue-stages.ts';
import { beyondRank, byUrgency, exceeds, type Job, storedOf, timeKey, versionSpans, weightOf } from './job.ts';
import {
  deadPrefix,
  idlePrefix,
  indexKeys,
  type JobRange,
  type JobTable,
  keyStatePrefix,
  rangeOf,
  stageOrder,
} from './job-table.ts';

const CURSOR = /^([a-z]+)\/(v?[\da-f]+)$/;

const KEY_CURSOR = /^([0-2])\/([\da-f]+)$/;

export const inStage = (stage: JobStage, from?: string, to?: string): JobRange =>
  rangeOf('stage', `${stage}/`, from, to);

/**
 * Returns the index range of the jobs in `stage` whose `due` time is at most `ms`. The stage must be ordered by time.
 */
export const dueBy = (stage: JobStage, ms: number): JobRange => inStage(stage, '', timeKey(ms + 1));

const stagesOf = (state: QueueJobState): readonly JobStage[] => (state === 'waiting' ? WAITING_STAGES : [state]);

export class QueueReader {
  readonly table: JobTable;
  readonly now: number;
  readonly wallMs: number;

  /**
   * @param now The current time in whole milliseconds. All queries of this reader use it.
   * @param wallMs The same instant in milliseconds since the Unix epoch, if `now` is on another clock.
   */
  constructor(table: JobTable, now: number, wallMs: number = now) {
    this.table = table;
    this.now = now;
    this.wallMs = wallMs;
  }

  /**
   * The milliseconds until the next delayed job is due or the next claim expires. Undefined if no job is delayed or
   * running.
   */
  get dueInMs(): number | undefined {
    const next = [...this.table.scan(inStage('delayed'), 1), ...this.table.scan(inStage('running'), 1)];
    return next.length === 0 ? undefined : Math.max(0, Math.min(...next.map(({ due }) => due)) - this.now);
  }

  /**
   * Returns the milliseconds until a worker has work: a job to claim or to maintain for a `queue` query, or an old job
   * to delete for a `retention` query.
   */
  answer(query: DueQuery & { readonly kind: 'queue' | 'retention' }): number {
    if (query.kind === 'queue') {
      const hasJob = (stage: 'ready' | 'suspect'): boolean => this.claimable(stage, query.versions, 1).length > 0;
      return (hasJob('ready') || hasJob('suspect')) && !this.table.isPaused ? 0 : (this.dueInMs ?? Infinity);
    }
    const times = ENDED_STATES.map((state) => {
      const finishedAt = this.table.scan(inStage(state), 1)[0]?.due ?? Infinity;
      return finishedAt + retentionOf(state, query).ms;
    });
    return Math.min(...times) - this.now;
  }

  /** The first jobs of a stage that a worker with these versions can run. */
  claimable(stage: 'ready' | 'suspect', versions: readonly number[] | undefined, limit: number): Job[] {
    const lists = versionSpans(versions).map(({ from, to }) => this.table.scan(inStage(stage, from, to), limit));
    return lists.length === 1 ? lists[0]! : lists.flat().sort(byUrgency).slice(0, limit);
  }

  /** How long the longest-waiting job has been due. It reads only the first job of each stage, version and priority. */
  get waitingMs(): number {
    let since = this.now;
    for (const stage of WAITING_STAGES)
      for (let [job] = this.table.scan(inStage(stage), 1); job !== undefined;) {
        since = Math.min(since, job.due);
        if (stage === 'delayed' || stage === 'blocked') break;
        [job] = this.table.scan(inStage(stage, beyondRank(stageOrder(job))), 1);
      }
    return this.now - since;
  }

  get(ids: readonly string[], valueMaxBytes?: number): StoredQueueJob[] {
    return this.load(ids).flatMap((job) => (job.stage === 'expired' ? [] : this.#stored(job, valueMaxBytes)));
  }

  list(
    state: QueueJobState,
    limit: number,
    cursor?: string,
    valueMaxBytes?: number,
    { sinceMs, untilMs, isEarliestFirst, holdsKey }: FinishRange = {},
  ): { jobs: StoredQueueJob[]; next: string | undefined } {
    const stages = stagesOf(state);
    const [, cursorStage, after] = CURSOR.exec(cursor ?? '') ?? [];
    const first = cursor === undefined ? 0 : stages.indexOf(cursorStage as JobStage);
    if (first < 0) throw invalidCursor(cursor);
    const isReversed = isFinished(state) && isEarliestFirst !== true;
    const keyAt = (wallMs: number | undefined): string | undefined =>
      wallMs === undefined ? undefined : timeKey(wallMs - this.wallMs + this.now);
    const found: Job[] = [];
    for (const stage of stages.slice(first)) {
      if (found.length > limit) break;
      let range = isFinished(state) ? inStage(stage, keyAt(sinceMs), keyAt(untilMs)) : this.#range(stage, state);
      if (stage === cursorStage) {
        const { from, to } = inStage(stage, `${after}!`, after);
        if (isReversed && to < range.to) range = { ...range, to };
        if (!isReversed && from > range.from) range = { ...range, from };
      }
      if (range.from < range.to) found.push(...this.table.scan(range, limit + 1 - found.length, isReversed));
    }
    const page = fitting(found.slice(0, limit), valueMaxBytes);
    const last = page.at(-1)!;
    return {
      jobs: page.filter(({ turn }) => !holdsKey || turn === 'slot').map((job) => this.#stored(job, valueMaxBytes)),
      next: found.length > page.length ? `${last.stage}/${stageOrder(last)}` : undefined,
    };
  }

  listKey(key: string, limit: number, cursor?: string): KeyedJobs {
    const [, first, after = ''] = cursor === undefined ? ['', '0'] : (KEY_CURSOR.exec(cursor) ?? []);
    if (first === undefined) throw invalidCursor(cursor);
    const prefixes = [idlePrefix(key), keyStatePrefix('line', key), keyStatePrefix('slot', key)];
    const ids: string[] = [];
    for (let part = Number(first); part < prefixes.length; part++) {
      const prefix = prefixes[part]!;
      const from = part === Number(first) ? `${after}!` : '';
      const jobs = this.table.scan(rangeOf('turn', prefix, from), limit - ids.length);
      ids.push(...jobs.map(({ id }) => id));
      if (ids.length === limit) return { ids, next: `${part}/${indexKeys(jobs.at(-1)!).turn!.slice(prefix.length)}` };
    }
    return { ids, next: undefined };
  }

  listDeadOfKey(key: string, limit: number, cursor?: string): KeyedJobs {
    const jobs = this.table.scan(
      rangeOf('dedupe', deadPrefix(key), '', checkCursor(cursor, /^[\da-f]+$/)),
      limit,
      true,
    );
    return { ids: jobs.map(({ id }) => id), next: jobs[limit - 1]?.seq };
  }

  counts(max: number, enough: StateLimits = {}): QueueCounts {
    const count = (state: QueueJobState): number => {
      const limit = enough[state] ?? max;
      const counts = stagesOf(state).map((stage) => this.table.count(this.#range(stage, state), limit));
      return Math.min(
        limit,
        counts.reduce((sum, each) => sum + each),
      );
    };
    return {
      waiting: count('waiting'),
      delayed: count('delayed'),
      running: count('running'),
      completed: count('completed'),
      dead: count('dead'),
      cancelled: count('cancelled'),
      isPaused: this.table.isPaused,
    };
  }

  /** Returns the jobs that exist, each once. */
  load(ids: readonly string[]): Job[] {
    return [...new Set(ids)].flatMap((id) => this.table.get(id) ?? []);
  }

  /** The index range of the jobs in `stage` that have the public `state`. A `delayed` job that is due is `waiting`. */
  #range(stage: JobStage, state: QueueJobState): JobRange {
    if (stage !== 'delayed') return inStage(stage);
    return state === 'delayed' ? inStage(stage, timeKey(this.now + 1)) : dueBy(stage, this.now);
  }

  #stored(job: Job, valueMaxBytes: number | undefined): StoredQueueJob {
    const { table, now, wallMs } = this;
    if (exceeds(job, valueMaxBytes)) return storedOf(job, undefined, now, wallMs);
    return storedOf(job, { data: table.value(job.id, 'data')!, result: table.value(job.id, 'result') }, now, wallMs);
  }
}

/**
 * Returns the longest prefix of `jobs` that fits into a response of `CLAIM_MAX_BYTES`. The first job is always
 * included, even if it is larger than that.
 */
export function fitting(jobs: readonly Job[], valueMaxBytes?: number): Job[] {
  let sizeBytes = 0;
  return jobs.filter((job, index) => {
    sizeBytes += weightOf(job, valueMaxBytes);
    return index === 0 || sizeBytes <= CLAIM_MAX_BYTES;
  });
}

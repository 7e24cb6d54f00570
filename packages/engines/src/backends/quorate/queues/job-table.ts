/** The jobs of one queue. A job is changed by compare-and-set, together with its index keys. */

import type { JobCondition } from '../../../ports/job-condition.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { isMet } from '../../queue-model/condition.ts';
import { type Job, timeKey } from '../../queue-model/job.ts';
import type { Moment } from '../../queue-model/transitions.ts';
import { parseTagged } from '../../support/format-tag.ts';
import { isFinished, type JobStage } from '../../support/queues/queue-stages.ts';
import type { Compare, Operation } from '../client.ts';
import { bundleIn, bundleKey, type IndexEntry, type IndexPage, isBundleId, scanIndex } from './bundles.ts';
import { type Directory, inRequests, type ScanOptions } from './directory.ts';
import { type Edit, type Plan, planEdits } from './job-writes.ts';
import { idIn, listsPrefix, positionOf, stagePrefix } from './layout.ts';
import type { RunningJobs } from './running-jobs.ts';
import type { LoadedJob, StoredJob } from './stored-job.ts';

/** How many times a call tries to change jobs that other processes keep changing, before it fails. */
export const CONFLICTS_MAX = 20;

/**
 * The most job ids that are written to the key `ended` to announce finished jobs. The limit exists because the cluster
 * keeps every version of that key until compaction.
 */
const ENDED_IDS_MAX = 250;

export const contended = (): EngineError =>
  new EngineError('unavailable', 'Quorate: other processes keep changing the same jobs', { reason: 'overloaded' });

export interface UpdateOptions {
  /** Whether idle workers should look for jobs afterwards. */
  readonly wakes: boolean;
  /**
   * Set this if the transition never uses `at.position`, the sort position that puts a job behind all others. `update`
   * then skips reading the cluster's revision, from which that position is computed.
   */
  readonly keepsOrder?: boolean;
  /** Further writes that belong to the change of a job. */
  readonly also?: (job: Job, before: Job) => readonly Operation[];
  /** Called with each record that `update` has written. */
  readonly onWritten?: (stored: StoredJob) => void;
  /** Further writes that are sent only once, with the last request if the update needs several. */
  readonly last?: readonly Operation[];
  /** Further conditions for the change of each job, in addition to the job being unchanged since it was read. */
  readonly onlyIf?: readonly Compare[];
  /**
   * If set, the update succeeds only if `key` is still at `revision`, and it also writes `key`. So of several
   * concurrent updates that have read the same revision, only one succeeds.
   */
  readonly epoch?: { readonly key: string; readonly revision: number } | undefined;
}

/** Returns the next state of a job, or undefined to leave it alone. */
export type Transition = (job: Job, at: Moment) => Job | undefined;

/** Returns the record of a job if this process has it in memory. */
export type KnownJobs = (id: string) => StoredJob | undefined;

export class JobTable {
  readonly directory: Directory;
  readonly running: RunningJobs;
  readonly #env: EngineEnv;

  constructor(env: EngineEnv, directory: Directory, running: RunningJobs) {
    this.#env = env;
    this.running = running;
    this.directory = directory;
  }

  get now(): number {
    return Math.floor(this.#env.clock.wall());
  }

  /** Reads the index of a stage. */
  scan(stage: JobStage, options: ScanOptions): Promise<IndexPage> {
    return scanIndex(this.directory, stagePrefix(stage), options);
  }

  /**
   * Returns the entries of the first jobs of a stage. For a stage that is ordered by time, `upToMs` is the latest time
   * to include.
   */
  async first(stage: JobStage, limit: number, upToMs?: number): Promise<readonly IndexEntry[]> {
    if (limit <= 0) return [];
    const to = upToMs === undefined ? undefined : timeKey(upToMs + 1);
    return (await this.scan(stage, { limit, to })).entries;
  }

  /**
   * Reads jobs in the order of `ids`, omitting those that do not exist. Each result includes `at`, the `Moment` to pass
   * to a `Transition`. It has the current time and a new sort position for the job.
   *
   * @param known Returns a record to use instead of reading it. If that record is outdated, a later compare-and-set of
   * the job fails.
   * @param latest The cluster's revision, if the caller has just read it. The sort positions are computed from it. Pass
   * 0 if they will not be used.
   */
  async load(ids: readonly string[], known?: KnownJobs, latest?: number): Promise<LoadedJob[]> {
    if (ids.length === 0) return [];
    const found = ids.map((id) => known?.(id));
    const [floor, read] = await Promise.all([
      latest ?? this.directory.scan('paused', { limit: 0 }).then(({ revision }) => revision),
      this.#read(ids.filter((_, index) => found[index] === undefined)),
    ]);
    const now = this.now;
    const loaded: LoadedJob[] = [];
    for (const [index, id] of ids.entries()) {
      const stored = found[index] ?? read.get(id);
      if (stored === undefined) continue;
      const { job, revision, bundle } = stored;
      loaded.push({ job, revision, bundle, at: { now, position: positionOf(Math.max(floor, revision), index) } });
    }
    return loaded;
  }

  /** Reads the jobs that index entries refer to, each job once. A job may have left its entry's stage meanwhile. */
  loadIndexed(entries: readonly IndexEntry[]): Promise<LoadedJob[]> {
    const bundled = new Map(entries.map((entry) => [idIn(entry.key), entry.bundled]));
    return this.load([...bundled.keys()], (id) => bundled.get(id));
  }

  async #read(ids: readonly string[], isRepeat = false): Promise<Map<string, StoredJob>> {
    const { directory } = this;
    const found = new Map<string, StoredJob>();
    const byBundle = new Map<string, string[]>();
    const entries = await Promise.all(ids.map((id) => directory.get(`job/${id}`)));
    for (const [index, entry] of entries.entries()) {
      if (entry === undefined) continue;
      const { value, revision } = entry;
      if (isBundleId(value)) byBundle.set(value, [...(byBundle.get(value) ?? []), ids[index]!]);
      else found.set(ids[index]!, { job: parseTagged(value), revision });
    }
    const readBundle = async ([id, wanted]: [string, string[]]): Promise<void> => {
      const entry = await directory.get(bundleKey(id));
      if (entry !== undefined) {
        const bundle = bundleIn(entry.value);
        for (const job of bundle.jobs) found.set(job.id, { job, revision: entry.revision, bundle });
      } else if (!isRepeat) {
        // The bundle has been split or deleted since the `job/<id>` keys were read above, so its jobs are read again.
        for (const stored of (await this.#read(wanted, true)).values()) found.set(stored.job.id, stored);
      }
    };
    await Promise.all(Array.from(byBundle, readBundle));
    return found;
  }

  /**
   * Reads and changes jobs, and retries those that another call has changed meanwhile. Returns the new records.
   *
   * @param known Supplies records for the first attempt, as in `load`. They may be outdated, so if `transition` leaves
   * one of them unchanged, the job is read and tried again.
   */
  async update(
    ids: readonly string[],
    transition: Transition,
    options: UpdateOptions,
    known?: KnownJobs,
  ): Promise<Job[]> {
    const updated: Job[] = [];
    const unconfirmed = new Set<string>();
    const remembered: KnownJobs = (id) => {
      const stored = known?.(id);
      if (stored !== undefined) unconfirmed.add(id);
      return stored;
    };
    let left = [...new Set(ids)];
    for (let conflicts = 0; left.length > 0; conflicts++) {
      if (conflicts === CONFLICTS_MAX) throw contended();
      const jobs = await this.load(left, conflicts === 0 ? remembered : undefined, options.keepsOrder ? 0 : undefined);
      const { won, lost } = await this.tryUpdate(jobs, transition, options);
      for (const stored of won) {
        updated.push(stored.job);
        unconfirmed.delete(stored.job.id);
        options.onWritten?.(stored);
      }
      left = [...new Set([...lost, ...unconfirmed])];
      unconfirmed.clear();
    }
    return updated;
  }

  /**
   * Changes the jobs that are unchanged since they were read, without retrying. Returns the new records as `won`, and
   * the ids of the jobs whose write failed as `lost`.
   */
  async tryUpdate(
    jobs: readonly LoadedJob[],
    transition: Transition,
    { wakes, also, last, onlyIf, epoch }: UpdateOptions,
  ): Promise<{ readonly won: StoredJob[]; readonly lost: string[] }> {
    const edits: Edit[] = [];
    for (const before of jobs) {
      const after = transition(before.job, before.at);
      if (after !== undefined) edits.push({ before, after, also: also?.(after, before.job) ?? [] });
    }
    const { directory } = this;
    const ended = edits.filter(({ after }) => isFinished(after!.stage)).map(({ after }) => after!.id);
    const signals = [
      ...(wakes ? [this.wakeUp] : []),
      ...(ended.length > 0 ? [directory.put('ended', ended.length > ENDED_IDS_MAX ? '' : ended.join())] : []),
      ...(epoch === undefined ? [] : [directory.put(epoch.key, '')]),
    ];
    const guard = epoch === undefined ? [] : [directory.isAt(epoch.key, epoch.revision)];
    const applied = new Map<Edit, StoredJob>();
    for (const [plan, revision] of await this.#commit(planEdits(directory, edits, onlyIf), signals, guard, last)) {
      const { bundle } = plan;
      for (const edit of plan.edits) applied.set(edit, { job: edit.after!, revision, bundle });
      for (const job of plan.jobs) this.running.refresh({ job, revision, bundle });
    }
    return {
      won: edits.map((edit) => applied.get(edit)).filter((stored) => stored !== undefined),
      lost: edits.filter((edit) => !applied.has(edit)).map(({ before }) => before.job.id),
    };
  }

  /** Deletes the jobs that are still in one of the stages, and returns their number. */
  async delete(stages: readonly JobStage[], ids: readonly string[], condition?: JobCondition): Promise<number> {
    let deleted = 0;
    let left = ids;
    // Failed deletions are retried, because even an unchanged job fails its compare-and-set if another call has split
    // the job's bundle.
    for (let conflicts = 0; left.length > 0; conflicts++) {
      if (conflicts === CONFLICTS_MAX) throw contended();
      const jobs = (await this.load(left)).filter(
        ({ job, at }) => stages.includes(job.stage) && isMet(condition, job, at),
      );
      left = await this.tryDelete(jobs);
      deleted += jobs.length - left.length;
    }
    return deleted;
  }

  /** Deletes the jobs that are unchanged since they were read. Returns the ids of the jobs that it could not delete. */
  async tryDelete(jobs: readonly LoadedJob[]): Promise<string[]> {
    const edits = jobs.map((before) => ({ before, after: undefined, also: this.valueDeletions(before.job) }));
    const signals = jobs.some(({ job }) => job.turn === 'slot') ? [this.wakeUp] : [];
    const committed = await this.#commit(planEdits(this.directory, edits), signals);
    const applied = new Set([...committed.keys()].flatMap((plan) => plan.edits));
    return edits.filter((edit) => !applied.has(edit)).map(({ before }) => before.job.id);
  }

  /** Returns the operations that delete a job's payload, result, journal, inbox and output. */
  valueDeletions({ id, journal, inbox, output, named }: Job): Operation[] {
    const { directory } = this;
    const lists = (journal ?? inbox ?? output) === undefined ? [] : [directory.deleteAll(listsPrefix(id))];
    const announced = named ? [directory.delete(`ended/${id}`)] : [];
    return [directory.delete(`data/${id}`), directory.delete(`result/${id}`), ...announced, ...lists];
  }

  get wakeUp(): Operation {
    return this.directory.put('wake', '');
  }

  /** Sends the plans in as many requests as they need. Returns the plans that were applied, with their revisions. */
  async #commit(
    plans: readonly Plan[],
    also: readonly Operation[],
    guard: readonly Compare[] = [],
    last: readonly Operation[] = [],
  ): Promise<Map<Plan, number>> {
    const applied = new Map<Plan, number>();
    const requests = inRequests(plans.map(({ change }) => change));
    let sent = 0;
    for (const request of requests) {
      const others = request === requests.at(-1) ? [...also, ...last] : also;
      const committed = await this.directory.commit(guard, request, others);
      for (const [index, { succeeded }] of committed?.replies.entries() ?? [])
        if (succeeded) applied.set(plans[sent + index]!, committed!.revision);
      sent += request.length;
    }
    return applied;
  }
}

/** The jobs of one queue. A job is changed by compare-and-set, together with its index keys. */
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { haveSameTerms, type Job, rankKey, timeKey } from '../../queue-model/job.ts';
import type { Moment } from '../../queue-model/transitions.ts';
import { isFinished, type JobStage } from '../../support/queue-stages.ts';
import type { Compare, Operation } from '../client.ts';
import { type Change, change, type Directory, inRequests } from './directory.ts';
import { hasOneIndexKey, idIn, indexOf, listsPrefix, positionOf, stageKey, stagePrefix } from './layout.ts';
import type { RunningJobs, StoredJob } from './running-jobs.ts';

/** How often a call starts over because other processes have changed its jobs. */
export const CONFLICTS_MAX = 20;

export const contended = (): EngineError =>
  new EngineError('unavailable', 'Quorate: other processes keep changing the same jobs', { reason: 'overloaded' });

export interface LoadedJob extends StoredJob {
  /** The moment at which to change it. */
  readonly at: Moment;
}

export interface UpdateOptions {
  /** Whether idle workers should look for jobs afterwards. */
  readonly wakes: boolean;
  /** Further writes that belong to the change of a job. */
  readonly also?: (job: Job) => readonly Operation[];
  /** Writes that go with the last request. */
  readonly last?: readonly Operation[];
  /** Conditions for the change of each job, besides that it is unchanged. */
  readonly onlyIf?: readonly Compare[];
  /** A key that must still be at this revision, and that the change writes. Only one of concurrent changes succeeds. */
  readonly epoch?: { readonly key: string; readonly revision: number } | undefined;
}

/** Returns the next state of a job, or undefined to leave it alone. */
export type Transition = (job: Job, at: Moment) => Job | undefined;

/** Returns the record of a job if this process has it. */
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

  /** Returns the ids of the first jobs of a stage. For a stage that is ordered by time, `upToMs` limits it. */
  async first(stage: JobStage, limit: number, upToMs?: number): Promise<string[]> {
    if (limit <= 0) return [];
    const to = upToMs === undefined ? undefined : timeKey(upToMs + 1);
    return (await this.directory.scan(stagePrefix(stage), { limit, to })).entries.map(({ key }) => idIn(key));
  }

  /**
   * Reads the jobs that exist, in order.
   *
   * @param known Returns a record to use instead of reading it. If it is outdated, a change of the job loses.
   * @param latest The cluster's revision, if the caller has just read it.
   */
  async load(ids: readonly string[], known?: KnownJobs, latest?: number): Promise<LoadedJob[]> {
    if (ids.length === 0) return [];
    const { directory } = this;
    const found = ids.map((id) => known?.(id));
    const reads: Promise<unknown>[] = [];
    const read = async (index: number): Promise<void> => {
      const entry = await directory.get(`job/${ids[index]}`);
      found[index] = entry && { job: JSON.parse(entry.value), revision: entry.revision };
    };
    for (let index = 0; index < ids.length; index++) if (found[index] === undefined) reads.push(read(index));
    const current = latest ?? directory.scan('paused', { limit: 0 }).then(({ revision }) => revision);
    const [floor] = await Promise.all([current, ...reads]);
    const now = this.now;
    return found
      .map((stored, index) => {
        if (stored === undefined) return undefined;
        const { job, revision } = stored;
        return { job, revision, at: { now, position: positionOf(Math.max(floor, revision), index) } };
      })
      .filter((loaded) => loaded !== undefined);
  }

  /**
   * Changes jobs, and starts over for those that have changed meanwhile. Returns the new records.
   *
   * @param known As for `load`, in the first attempt. `transition` must not leave such a job alone.
   */
  async update(
    ids: readonly string[],
    transition: Transition,
    options: UpdateOptions,
    known?: KnownJobs,
  ): Promise<Job[]> {
    const updated: Job[] = [];
    for (let [left, conflicts] = [[...new Set(ids)], 0]; left.length > 0; conflicts++) {
      if (conflicts === CONFLICTS_MAX) throw contended();
      const jobs = await this.load(left, conflicts === 0 ? known : undefined);
      const { won, lost } = await this.tryUpdate(jobs, transition, options);
      for (const { job } of won) updated.push(job);
      left = lost;
    }
    return updated;
  }

  /** Changes those of the jobs that are still as they were read. Returns them, and the ids of the others. */
  async tryUpdate(
    jobs: readonly LoadedJob[],
    transition: Transition,
    { wakes, also, last, onlyIf, epoch }: UpdateOptions,
  ): Promise<{ readonly won: StoredJob[]; readonly lost: string[] }> {
    const planned = jobs.flatMap((loaded) => {
      const next = transition(loaded.job, loaded.at);
      return next === undefined ? [] : { next, change: this.replace(loaded, next, also?.(next), onlyIf) };
    });
    const { directory } = this;
    const signals = [
      ...(wakes ? [this.wakeUp] : []),
      ...(planned.some(({ next }) => isFinished(next.stage)) ? [directory.put('ended', '')] : []),
      ...(epoch === undefined ? [] : [directory.put(epoch.key, '')]),
    ];
    const guard = epoch === undefined ? [] : [directory.isAt(epoch.key, epoch.revision)];
    const revisions = await this.#commitEach(
      planned.map(({ change }) => change),
      signals,
      guard,
      last,
    );
    const [won, lost]: [StoredJob[], string[]] = [[], []];
    for (const [index, { next: job }] of planned.entries()) {
      const revision = revisions[index];
      if (revision === undefined) lost.push(job.id);
      else won.push({ job, revision });
    }
    for (const stored of won) this.running.refresh(stored);
    return { won, lost };
  }

  /** Deletes the jobs that are still in one of the stages, and returns their number. */
  async delete(stages: readonly JobStage[], ids: readonly string[]): Promise<number> {
    return this.tryDelete((await this.load(ids)).filter(({ job }) => stages.includes(job.stage)));
  }

  /** Deletes those of the jobs that are still as they were read, and returns their number. */
  async tryDelete(jobs: readonly LoadedJob[]): Promise<number> {
    const { directory } = this;
    const changes = jobs.map(({ job, revision, at }) => {
      const writes = [`job/${job.id}`, ...indexOf(job).keys()].map((key) => directory.delete(key));
      writes.push(...this.valueDeletions(job));
      if (job.turn === 'slot') writes.push(this.#hint(job, at.position));
      return change([directory.isAt(`job/${job.id}`, revision)], writes);
    });
    const freesSlot = jobs.some(({ job }) => job.turn === 'slot');
    return (await this.#commitEach(changes, freesSlot ? [this.wakeUp] : [])).filter(Boolean).length;
  }

  /** Deletes the payload, the result and the lists of a job. */
  valueDeletions({ id, journal, inbox, output }: Job): Operation[] {
    const { directory } = this;
    const lists = (journal ?? inbox ?? output) === undefined ? [] : [directory.deleteAll(listsPrefix(id))];
    return [directory.delete(`data/${id}`), directory.delete(`result/${id}`), ...lists];
  }

  #hint({ id, key, priority }: Job, position: string): Operation {
    return this.directory.put(`hint/${rankKey(priority)}${position}${id}`, key!);
  }

  replace(
    { job, revision, at }: LoadedJob,
    next: Job,
    also: readonly Operation[] = [],
    onlyIf: readonly Compare[] = [],
  ): Change {
    const writes = this.writes(job, next, at.position);
    writes.push(...also);
    return change([this.directory.isAt(`job/${job.id}`, revision), ...onlyIf], writes);
  }

  /** A job that enters, leaves or changes in its key's line, or frees a slot, also writes a hint. */
  writes(before: Job | undefined, after: Job, position: string, copy?: string): Operation[] {
    const { directory } = this;
    const writes = [directory.put(`job/${after.id}`, JSON.stringify(after))];
    // Most changes only move a job from one stage to another, and need no comparison of its index keys.
    const hasMoved = before !== undefined && before.stage !== after.stage;
    if (hasMoved && hasOneIndexKey(before) && hasOneIndexKey(after) && haveSameTerms(before, after))
      return [...writes, directory.delete(stageKey(before)), directory.put(stageKey(after), after.claim ?? '')];
    const [old, index] = [before && indexOf(before), indexOf(after)];
    if (copy !== undefined) index.set(stageKey(after), copy);
    for (const key of old?.keys() ?? []) if (!index.has(key)) writes.push(directory.delete(key));
    for (const [key, value] of index) if (old?.get(key) !== value) writes.push(directory.put(key, value));
    if (after.turn !== 'slot' && (after.turn ?? before?.turn) !== undefined) writes.push(this.#hint(after, position));
    return writes;
  }

  get wakeUp(): Operation {
    return this.directory.put('wake', '');
  }

  /** Returns the revision of each change, or undefined if it was not applied. */
  async #commitEach(
    changes: readonly Change[],
    also: readonly Operation[] = [],
    guard: readonly Compare[] = [],
    last: readonly Operation[] = [],
  ): Promise<(number | undefined)[]> {
    const revisions: (number | undefined)[] = [];
    const requests = inRequests(changes);
    for (const request of requests) {
      const others = request === requests.at(-1) ? [...also, ...last] : also;
      const committed = await this.directory.commit(guard, request, others);
      revisions.push(
        ...request.map((_, index) => (committed?.replies[index]?.succeeded ? committed.revision : undefined)),
      );
    }
    return revisions;
  }
}

/** The jobs of one queue. A job is changed by compare-and-set, together with its index keys. */
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { type Job, timeKey } from '../../support/queue-model/job.ts';
import type { Moment } from '../../support/queue-model/transitions.ts';
import { isFinished, type JobStage } from '../../support/queue-stages.ts';
import type { Compare, Operation } from '../client.ts';
import { type Change, change, type Directory, inRequests } from './directory.ts';
import { idIn, indexOf, listsPrefix, positionOf, stagePrefix } from './layout.ts';

/** How often a call starts over because other processes have changed its jobs. */
export const CONFLICTS_MAX = 20;

export const contended = (): EngineError =>
  new EngineError('unavailable', 'Quorate: other processes keep changing the same jobs', { reason: 'overloaded' });

export interface LoadedJob {
  readonly job: Job;
  readonly revision: number;
  /** The moment at which to change it. */
  readonly at: Moment;
}

export interface UpdateOptions {
  /** Whether idle workers should look for jobs afterwards. */
  readonly wakes: boolean;
  /** Further writes that belong to the change of a job. */
  readonly also?: (job: Job) => readonly Operation[];
  /** Conditions for the change of each job, besides that it is unchanged. */
  readonly onlyIf?: readonly Compare[];
  /** A key that must still be at this revision, and that the change writes. Only one of concurrent changes succeeds. */
  readonly epoch?: { readonly key: string; readonly revision: number } | undefined;
}

/** Returns the next state of a job, or undefined to leave it alone. */
export type Transition = (job: Job, at: Moment) => Job | undefined;

export class JobTable {
  readonly directory: Directory;
  readonly #env: EngineEnv;

  constructor(env: EngineEnv, directory: Directory) {
    this.#env = env;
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

  /** Reads the jobs that exist, in order. */
  async load(ids: readonly string[]): Promise<LoadedJob[]> {
    if (ids.length === 0) return [];
    const [{ revision: latest }, found] = await Promise.all([
      this.directory.scan('paused', { limit: 0 }),
      Promise.all(ids.map((id) => this.directory.get(`job/${id}`))),
    ]);
    const now = this.now;
    return found.flatMap((entry, index) => {
      if (entry === undefined) return [];
      const { value, revision } = entry;
      return { job: JSON.parse(value), revision, at: { now, position: positionOf(Math.max(latest, revision), index) } };
    });
  }

  /** Changes jobs, and starts over for those that have changed meanwhile. Returns the new records. */
  async update(ids: readonly string[], transition: Transition, options: UpdateOptions): Promise<Job[]> {
    const updated: Job[] = [];
    for (let [left, conflicts] = [[...new Set(ids)], 0]; left.length > 0; conflicts++) {
      if (conflicts === CONFLICTS_MAX) throw contended();
      const { won, lost } = await this.tryUpdate(await this.load(left), transition, options);
      updated.push(...won);
      left = lost.map(({ id }) => id);
    }
    return updated;
  }

  async tryUpdate(
    jobs: readonly LoadedJob[],
    transition: Transition,
    { wakes, also, onlyIf, epoch }: UpdateOptions,
  ): Promise<{ readonly won: Job[]; readonly lost: Job[] }> {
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
    const applied = await this.#commitEach(
      planned.map(({ change }) => change),
      signals,
      guard,
    );
    const having = (isApplied: boolean): Job[] =>
      planned.filter((_, index) => applied[index] === isApplied).map(({ next }) => next);
    return { won: having(true), lost: having(false) };
  }

  /** Deletes the jobs that are still in one of the stages, and returns their number. */
  async delete(stages: readonly JobStage[], ids: readonly string[]): Promise<number> {
    const { directory } = this;
    const jobs = (await this.load(ids)).filter(({ job }) => stages.includes(job.stage));
    const changes = jobs.map(({ job, revision }) => {
      const keys = [`job/${job.id}`, `data/${job.id}`, `result/${job.id}`, ...indexOf(job).keys()];
      const deletions = keys.map((key) => directory.delete(key));
      if ((job.journal ?? job.inbox) !== undefined) deletions.push(directory.deleteAll(listsPrefix(job.id)));
      return change([directory.isAt(`job/${job.id}`, revision)], deletions);
    });
    return (await this.#commitEach(changes)).filter(Boolean).length;
  }

  replace(
    { job, revision, at }: LoadedJob,
    next: Job,
    also: readonly Operation[] = [],
    onlyIf: readonly Compare[] = [],
  ): Change {
    return change(
      [this.directory.isAt(`job/${job.id}`, revision), ...onlyIf],
      [...this.writes(job, next, at.position), ...also],
    );
  }

  /** A job that enters, leaves or changes in its key's line, or frees a slot, also writes a hint. */
  writes(before: Job | undefined, after: Job, position: string): Operation[] {
    const { directory } = this;
    const [old, index] = [before && indexOf(before), indexOf(after)];
    const writes = [directory.put(`job/${after.id}`, JSON.stringify(after))];
    for (const key of old?.keys() ?? []) if (!index.has(key)) writes.push(directory.delete(key));
    for (const [key, value] of index) if (old?.get(key) !== value) writes.push(directory.put(key, value));
    if (after.turn !== 'slot' && (after.turn ?? before?.turn) !== undefined)
      writes.push(directory.put(`hint/${position}${after.id}`, after.key!));
    return writes;
  }

  get wakeUp(): Operation {
    return this.directory.put('wake', '');
  }

  /** Returns whether each change was applied. */
  async #commitEach(
    changes: readonly Change[],
    also: readonly Operation[] = [],
    guard: readonly Compare[] = [],
  ): Promise<boolean[]> {
    const applied: boolean[] = [];
    for (const request of inRequests(changes)) {
      const replies = await this.directory.commit(guard, request, also);
      applied.push(...request.map((_, index) => replies?.[index]?.succeeded === true));
    }
    return applied;
  }
}

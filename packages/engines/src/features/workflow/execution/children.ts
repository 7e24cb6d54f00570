/** Starts and cancels the children of a run, and reports the run's own end to its parent. All of it can be repeated. */
import type { WorkflowCallId } from '@quorate/patterns/transactions';
import type { NewQueueJob } from '../../../ports/queue-store.ts';
import { invalid } from '../../../runtime/errors/engine-error.ts';
import {
  cancelMessage,
  jobIdOf,
  keyOf,
  type Message,
  type Outcome,
  outcomeOf,
  type RunData,
  resultMessage,
  runJob,
} from '../storage/format.ts';
import { type RunStore, RunStores } from '../storage/run-store.ts';
import type { ChildSpec } from './function-host.ts';
import type { ClaimedRun, Journal } from './journal.ts';

export interface Child {
  readonly call: WorkflowCallId;
  readonly workflow: string;
}

/** The limits of the children that one request starts. */
const JOBS_MAX = 1000;
const LENGTH_MAX = 2 ** 21;

export class Children {
  readonly #run: ClaimedRun;
  readonly #journal: Journal;

  constructor(run: ClaimedRun, journal: Journal) {
    this.#run = run;
    this.#journal = journal;
  }

  /** @param orderedKey The key of this run, if it has only one slot. */
  check({ workflow, options }: ChildSpec, orderedKey: string | undefined): void {
    if (orderedKey !== undefined && options.key === orderedKey && workflow === this.#run.definition.name)
      throw invalid('a child with the key of its parent would wait for the parent forever: use another key');
    if (Object.keys(options).length > 0)
      runJob(this.#run.definition.context, workflow, { id: '', version: 1 }, options);
  }

  /** Each child is recorded only once it exists, so a crash in between starts it again. */
  async start(children: readonly { readonly call: WorkflowCallId; readonly spec: ChildSpec }[]): Promise<void> {
    const { definition, id } = this.#run;
    const { context, name } = definition;
    for (const [workflow, group] of groupBy(children, ({ spec }) => spec.workflow)) {
      for (let next = 0; next < group.length; ) {
        const [first, jobs] = [next, [] as NewQueueJob[]];
        for (let length = 0; next < group.length && jobs.length < JOBS_MAX && length < LENGTH_MAX; next++) {
          const { call, spec } = group[next]!;
          const parent = { workflow: name, id, call };
          const data = { id: keyOf(name, id, call), version: spec.version, input: spec.input, parent };
          jobs.push(runJob(context, workflow, data, spec.options));
          length += jobs.at(-1)!.data.length;
        }
        if (this.#run.isOver) return;
        await this.#journal.persist(() => this.#storeOf(workflow).jobQueue.addJobs(jobs));
        const atMs = this.#nowMs;
        const started = group.slice(first, next);
        await Promise.all(started.map(({ call }) => this.#journal.append({ kind: 'waiting', call, workflow, atMs })));
      }
    }
  }

  cancel({ call, workflow }: Child): Promise<unknown> {
    const id = this.#idOf(call);
    return this.#post(workflow, id, cancelMessage(workflow, id, this.#nowMs));
  }

  /**
   * Looks for children that have ended without a message: their id was in use, or an operator has cancelled or deleted
   * their job. It sends those messages itself.
   */
  async reconcile(children: readonly Child[]): Promise<void> {
    const { values } = this.#run.definition.context;
    for (const [workflow, group] of groupBy(children, (child) => child.workflow)) {
      const jobIds = group.map(({ call }) => jobIdOf(workflow, this.#idOf(call)));
      const jobs = await this.#journal.persist(() => this.#storeOf(workflow).jobs(jobIds));
      const posts = group.map(({ call }, index) => {
        const [id, job] = [this.#idOf(call), jobs.get(jobIds[index]!)];
        const error = { name: 'Error', code: 'not-found', message: `run ${id} of workflow ${workflow} was deleted` };
        const outcome: Outcome | undefined = job
          ? outcomeOf(values, workflow, id, job, 'decode')
          : { kind: 'failed', error };
        return (
          outcome && this.#post(this.#run.definition.name, this.#run.id, resultMessage(call, outcome, this.#nowMs))
        );
      });
      await Promise.all(posts);
    }
  }

  /** The message goes first. If the run then fails to finish, its replay has the same outcome. */
  report({ workflow, id, call }: NonNullable<RunData['parent']>, outcome: Outcome): Promise<unknown> {
    return this.#post(workflow, id, resultMessage(call, outcome, this.#nowMs));
  }

  get #nowMs(): number {
    return Math.round(this.#run.definition.context.serverClock.now());
  }

  #idOf(call: WorkflowCallId): string {
    return keyOf(this.#run.definition.name, this.#run.id, call);
  }

  #storeOf(workflow: string): RunStore {
    return this.#run.definition.context.state(RunStores).of(workflow);
  }

  #post(workflow: string, id: string, message: Message): Promise<unknown> {
    return this.#journal.persist(() => this.#storeOf(workflow).post(jobIdOf(workflow, id), message));
  }
}

function groupBy<T>(items: readonly T[], keyOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    if (!groups.has(keyOf(item))) groups.set(keyOf(item), []);
    groups.get(keyOf(item))!.push(item);
  }
  return groups;
}

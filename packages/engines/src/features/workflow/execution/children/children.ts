/**
 * Starts and cancels the children of a run, and reports the run's own end to its parent. Each of these operations is
 * safe to repeat.
 */

import { describeWorkflowCall, type WorkflowCallId, workflowCallKey } from '@quorate/patterns/workflow';
import type { NewQueueJob, StoredQueueJob } from '../../../../ports/queue-store.ts';
import type { Context } from '../../../../runtime/context.ts';
import { errorDetailsOf } from '../../../../runtime/errors/error-details.ts';
import { CALLER, type Caller, NO_CALLER } from '../../../../runtime/handlers/caller.ts';
import { deadlineOf } from '../../control/deadline.ts';
import { outcomeOf } from '../../storage/format/outcome.ts';
import {
  cancelMessage,
  childTokenOf,
  type Entry,
  jobIdOf,
  keyOf,
  type Message,
  type Outcome,
  type Parent,
  type Proof,
  payloadOf,
  resultMessage,
  runJob,
} from '../../storage/format/run.ts';
import { lacksToken } from '../../storage/format/versions.ts';
import { type RunStore, RunStores } from '../../storage/run-store.ts';
import type { ChildSpec } from '../function/workflow-scope.ts';
import type { ClaimedRun, Journal } from '../journal/journal.ts';
import { isLasting } from '../journal/persist.ts';
import { add, post, revive } from './family-writes.ts';

export interface Child {
  readonly call: WorkflowCallId;
  readonly workflow: string;
}

interface NewChild extends Child {
  readonly spec: ChildSpec;
  readonly isCancelled: boolean;
}

/** What children need of the run that starts them. */
export interface ParentRun extends ClaimedRun {
  /** The key of the run's job, if it is an ordered key (one with a single slot). Otherwise undefined. */
  readonly orderedKey: string | undefined;
  /** The application's call that started the run. The run's children inherit the context of that call. */
  readonly caller: Caller;
  readonly journal: Journal;
  append(entry: Entry): Promise<void>;
}

/** Thrown if a child needs an ordered key that its parent or another ancestor holds. Each would wait for the other. */
export class KeyDeadlock extends Error {}

/**
 * The limits of one request that adds children: `JOBS_MAX` for their number, and `LENGTH_MAX` for the total length of
 * their payloads. Splitting the children lets workers begin the first ones while the next request adds more.
 */
const JOBS_MAX = 200;
const LENGTH_MAX = 2 ** 21;
/** The most children whose jobs are read together. It limits the memory that their inputs and results take. */
const CHECKED_AT_ONCE = 100;
/**
 * The start delay of a child that is created only to be cancelled. The delay keeps the child from starting before its
 * cancellation arrives.
 */
const HELD_MS = 365 * 86_400_000;

/**
 * The upper limit on how long a child promises that its finished job will be kept. The child sends that promise to its
 * parent with the result, as `keptUntilMs`. The limit is needed because another worker with a lower `keepMs` may delete
 * the job sooner than this worker would.
 */
const KEPT_MAX_MS = 60_000;

/** Throws if the options of a child are invalid. */
export function checkChild(context: Context<unknown>, { workflow, options }: ChildSpec): void {
  deadlineOf(0, options);
  if (Object.keys(options).length > 0) runJob(context, workflow, { id: '', version: 1, token: '' }, options, NO_CALLER);
}

export class Children {
  readonly #run: ParentRun;
  /**
   * The children that were started or cancelled under this claim, by call key. A child that had already ended by then
   * sends no result, so `reconcile()` reads the jobs of these children.
   */
  readonly #addressed = new Map<string, Child>();
  /** The keys of the calls that were cancelled under this claim. */
  readonly #cancelled = new Set<string>();
  /** The ordered keys that this run and its ancestors hold. Maps `<workflow>/<key>` to the id of the holding run. */
  #holders: Promise<Map<string, string>> | undefined;

  constructor(run: ParentRun) {
    this.#run = run;
  }

  /**
   * Starts children. It adds a child's job first, and then records the start in the journal. If the worker crashes
   * between the two writes, the replay repeats the start.
   */
  async start(children: readonly NewChild[]): Promise<void> {
    const wanted = children.filter((child) => !child.isCancelled || this.#mayExist(child));
    await this.#checkKeys(children);
    const isWanted = new Set(wanted);
    for (const child of children) if (!isWanted.has(child)) void this.#record('abandoned', child);
    if (wanted.length === 0) return;
    const { journal } = this.#run;
    const repeated = wanted.filter((child) => this.#mayExist(child));
    await journal.announce(wanted.map(({ call, workflow }) => ({ workflow, id: this.#idOf(call) })));
    const proof = await journal.proof();
    for (const [workflow, group] of Map.groupBy(wanted, (child) => child.workflow)) {
      for (let next = 0; next < group.length;) {
        const first = next;
        const jobs: NewQueueJob[] = [];
        for (let length = 0; next < group.length && jobs.length < JOBS_MAX && length < LENGTH_MAX; next++) {
          jobs.push(this.#jobOf(group[next]!, proof));
          length += jobs.at(-1)!.data.length;
        }
        await this.#add(workflow, group.slice(first, next), jobs, proof);
      }
    }
    // After a redrive, a child may have ended already, and then sends no result. Check for that now, because
    // `reconcile()` runs only once this run is idle.
    await this.#checkAll(repeated.filter(({ call }) => this.#addressed.has(workflowCallKey(call))));
  }

  /** Cancels a child. If `child.isDetached` is set, the run does not wait for the child to end. */
  async cancel(child: Child & { readonly isDetached: boolean }): Promise<void> {
    const id = this.#idOf(child.call);
    this.#cancelled.add(workflowCallKey(child.call));
    await this.#post(child.workflow, id, cancelMessage(child.workflow, id, this.#nowMs));
    if (child.isDetached) await this.#record('abandoned', child);
    else this.#addressed.set(workflowCallKey(child.call), child);
  }

  /**
   * Looks for children that have ended without sending their result, and posts the missing results to this run's inbox.
   * A child sends no result if its id already belonged to a finished run, or if an operator has cancelled or deleted
   * its job.
   *
   * @param isOpen Whether the run is still waiting for a child.
   * @param all The children to check. By default, those that were started or cancelled under this claim.
   */
  async reconcile(isOpen: (call: WorkflowCallId) => boolean, all?: readonly Child[]): Promise<void> {
    await this.#checkAll(all ?? [...this.#addressed.values()].filter(({ call }) => isOpen(call)));
  }

  /**
   * Sends the run's outcome to its parent, before the run's job is completed. If the worker crashes in between, the
   * replay reaches the same outcome.
   */
  report(parent: Parent, outcome: Outcome, keepMs: number): Promise<void> {
    const message = resultMessage(parent, outcome, this.#nowMs);
    const keptUntilMs = message.atMs + Math.min(keepMs, KEPT_MAX_MS);
    return this.#post(parent.workflow, parent.id, message, parent.seen, keptUntilMs);
  }

  /**
   * Whether an earlier worker may have sent a request to add this child's job. Such a request may still reach the
   * store. So if the child's call has been cancelled, this worker must still add the child, and then cancel it.
   *
   * Always true for a run without a token (storage format 1), because its journal does not record those requests.
   */
  #mayExist({ call, workflow }: Child): boolean {
    return lacksToken(this.#run.data) || this.#run.journal.hasAnnounced(workflow, this.#idOf(call));
  }

  #jobOf({ call, spec, isCancelled }: NewChild, proof: Proof | undefined): NewQueueJob {
    const { definition, id, data, journal } = this.#run;
    const epoch = journal.epochOf(call);
    const options = isCancelled ? { delayMs: HELD_MS, tags: spec.options.tags } : spec.options;
    const parent: Parent = {
      workflow: definition.name,
      id,
      call,
      ...(epoch > 0 && { epoch }),
      proof,
      seen: proof && journal.seen,
      redrive: data.redrive?.epoch,
      dueMs: proof && options.delayMs ? this.#nowMs + options.delayMs : undefined,
    };
    const deadline = deadlineOf(this.#nowMs, spec.options);
    const { version, limits, input } = spec;
    const child = {
      id: this.#idOf(call),
      version,
      limits,
      input,
      parent,
      deadline,
      token: childTokenOf(data, call, epoch),
    };
    const { context } = this.#run.caller;
    return runJob(definition.context, spec.workflow, child, { ...options, [CALLER]: { context } });
  }

  async #add(
    workflow: string,
    children: readonly NewChild[],
    jobs: readonly NewQueueJob[],
    proof: Proof | undefined,
  ): Promise<void> {
    if (this.#run.isOver) return;
    const retried = new Set(jobs.filter((_, index) => this.#isRetried(children[index]!)));
    const starts = await add(this.#run, this.#storeOf(workflow), { jobs, retried, proof }).catch((error: unknown) => {
      // Ignore a permanent refusal if all these children are cancelled, so that it does not block the parent's
      // cancellation. No child is left running, because the backend would have refused an earlier worker's request too.
      if (!isLasting(error) || !children.every(({ isCancelled }) => isCancelled)) throw error;
    });
    if (starts === undefined)
      return void (await Promise.all(children.map((child) => this.#record('abandoned', child))));
    const refusals = children.map(({ call }, index) => {
      const { mismatch } = starts[index]!;
      return mismatch && this.#postResult(call, { kind: 'failed', error: errorDetailsOf(mismatch) });
    });
    await Promise.all(refusals);
    for (const [index, child] of children.entries())
      if (starts[index]!.isRunning !== true) this.#addressed.set(workflowCallKey(child.call), child);
    await Promise.all(children.map((child) => this.#record('waiting', child)));
  }

  /** Whether a redrive of this run must also redrive the child, because the child had failed or was cancelled. */
  #isRetried({ call, isCancelled }: NewChild): boolean {
    return !isCancelled && this.#run.journal.continued?.retried.has(workflowCallKey(call)) === true;
  }

  #record(kind: 'waiting' | 'abandoned', { call, workflow, spec }: Child & Partial<NewChild>): Promise<void> {
    const atMs = this.#nowMs;
    if (kind === 'abandoned') return this.#run.append({ kind, call, atMs });
    const epoch = this.#run.journal.epochOf(call) || undefined;
    return this.#run.append({ kind, call, workflow, epoch, isCleanup: spec?.isCleanup || undefined, atMs });
  }

  async #checkAll(children: readonly Child[]): Promise<void> {
    for (const [workflow, group] of Map.groupBy(children, (child) => child.workflow))
      for (let start = 0; start < group.length; start += CHECKED_AT_ONCE)
        await this.#check(workflow, group.slice(start, start + CHECKED_AT_ONCE));
  }

  async #check(workflow: string, children: readonly Child[]): Promise<void> {
    const jobIds = children.map(({ call }) => jobIdOf(workflow, this.#idOf(call)));
    const jobs = await this.#jobs(workflow, jobIds);
    const revived: Child[] = [];
    const checks = children.map(async (child, index) => {
      const job = jobs.get(jobIds[index]!);
      const isWanted = !this.#cancelled.has(workflowCallKey(child.call));
      if (isWanted && (await revive(this.#run, this.#storeOf(workflow), job))) return void revived.push(child);
      const outcome = this.#outcomeOf(child, job);
      if (outcome !== undefined) await this.#postResult(child.call, outcome);
    });
    await Promise.all(checks);
    if (revived.length === 0) return;
    await this.#run.journal.checkpoint();
    await this.#check(workflow, revived);
  }

  #outcomeOf({ call, workflow }: Child, job: StoredQueueJob | undefined): Outcome | undefined {
    const id = this.#idOf(call);
    const failed = (code: string, what: string): Outcome => ({
      kind: 'failed',
      error: { name: 'Error', code, message: `run ${id} of workflow ${workflow} ${what}` },
    });
    if (job === undefined) return failed('not-found', 'was deleted');
    const { parent, token } = payloadOf(job);
    const expected = childTokenOf(this.#run.data, call, this.#run.journal.epochOf(call));
    if (parent !== undefined && expected !== undefined && token !== expected)
      return failed('mismatch', 'is the child of an earlier run with the same id: use another id, or lower its keepMs');
    return outcomeOf(this.#run.definition.context.values, workflow, id, job, 'decode');
  }

  async #checkKeys(children: readonly NewChild[]): Promise<void> {
    for (const { call, spec, isCancelled } of children) {
      const { key } = spec.options;
      if (key === undefined || isCancelled) continue;
      this.#holders ??= this.#findHolders();
      const holder = (await this.#holders).get(`${spec.workflow}/${key}`);
      if (holder !== undefined)
        throw new KeyDeadlock(
          `${describeWorkflowCall(call)} would wait for the parent forever, because run ${holder} of workflow ${spec.workflow} holds its key ${JSON.stringify(key)}: use another key`,
        );
    }
  }

  async #findHolders(): Promise<Map<string, string>> {
    const { definition, id, data, orderedKey } = this.#run;
    const holders = new Map<string, string>();
    if (orderedKey !== undefined) holders.set(`${definition.name}/${orderedKey}`, id);
    for (let { parent } = data; parent !== undefined;) {
      const [job] = (await this.#jobs(parent.workflow, [jobIdOf(parent.workflow, parent.id)])).values();
      if (job === undefined || job.state === 'completed' || job.state === 'cancelled') break;
      const ancestor = payloadOf(job);
      if (ancestor.isOrdered) holders.set(`${parent.workflow}/${job.key}`, parent.id);
      parent = ancestor.parent;
    }
    return holders;
  }

  get #nowMs(): number {
    return Math.round(this.#run.definition.context.serverClock.now());
  }

  #idOf(call: WorkflowCallId): string {
    return keyOf(this.#run.definition.name, this.#run.id, call, this.#run.journal.epochOf(call));
  }

  #storeOf(workflow: string): RunStore {
    return this.#run.definition.context.state(RunStores).of(workflow);
  }

  #jobs(workflow: string, jobIds: readonly string[]): Promise<Map<string, StoredQueueJob>> {
    return this.#run.journal.persist(() => this.#storeOf(workflow).jobs(jobIds));
  }

  #postResult(call: WorkflowCallId, outcome: Outcome): Promise<unknown> {
    const { definition, id, journal } = this.#run;
    const message = resultMessage({ call, epoch: journal.epochOf(call) }, outcome, this.#nowMs);
    return this.#post(definition.name, id, message, journal.seen);
  }

  /**
   * Posts a message to the inbox of a run, with a proof if the backend can lose writes.
   *
   * @param first A lower bound for the position that the message gets in that inbox.
   * @param keptUntilMs For a child's result: the time before which retention does not delete the child's job.
   */
  async #post(workflow: string, id: string, message: Message, first: number = 0, keptUntilMs?: number): Promise<void> {
    const own = await this.#run.journal.proof();
    const proof = own && { ...own, ...(keptUntilMs !== undefined && { keptUntilMs }) };
    await post(this.#run, this.#storeOf(workflow), jobIdOf(workflow, id), { ...message, proof }, first);
  }
}

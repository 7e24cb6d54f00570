import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { errorFromDetails } from '../../../runtime/errors/error-details.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { checkAbove, checkInteger, checkName } from '../../../runtime/validation/arguments.ts';
import type { Reading } from '../../../runtime/values/values.ts';
import type { Seen } from '../../queue/management/seen-jobs.ts';
import type { QueueListOptions, QueueResultOptions } from '../../queue/options.ts';
import { Schedules } from '../../schedule/schedules.ts';
import { partOf, statsOf } from '../../stats/stats.ts';
import type { Stats, WorkflowStatsOptions } from '../../stats/types.ts';
import { cancelRuns, redriveRuns, type WorkflowRedriveAllOptions } from '../control/bulk.ts';
import { BulkRunStore } from '../control/bulk-store.ts';
import { scheduleTargetOf } from '../control/companions.ts';
import { deleteRuns } from '../control/deletion.ts';
import { deleteDeadLetters } from '../control/leftovers.ts';
import { applyProposal, proposalFor } from '../control/redrive.ts';
import type { WorkflowRedrivePlan } from '../control/redrive-plan.ts';
import { Request, type RequestTarget } from '../control/requests.ts';
import { SignalSender } from '../control/signal-sender.ts';
import { terminate } from '../control/terminate.ts';
import { type CheckedSchemas, checkWorkflowName } from '../definition/contract.ts';
import type {
  Definition,
  WorkflowRedriveOptions,
  WorkflowRequestOptions,
  WorkflowSignalOptions,
} from '../definition/options.ts';
import type { WorkflowRunState } from '../definition/run-state.ts';
import type {
  WorkflowChunkValue,
  WorkflowReplyValue,
  WorkflowRequestArguments,
  WorkflowSignalArguments,
  WorkflowSignalInput,
  WorkflowSignals,
} from '../definition/schemas.ts';
import { examplesOfRuns } from '../queries/failed-runs.ts';
import {
  checkState,
  orderedQueryOf,
  queryOf,
  type WorkflowCountOptions,
  type WorkflowFindOptions,
  type WorkflowRunFilter,
  type WorkflowRunPage,
} from '../queries/filter.ts';
import { MissingVersions } from '../queries/missing-versions.ts';
import { readOutput, type WorkflowChunk, type WorkflowOutputOptions } from '../queries/output-reader.ts';
import { countRuns, findPage, type WorkflowRunCounts } from '../queries/queries.ts';
import {
  abridged,
  summaryOf,
  timelineOf,
  unreadOf,
  type WorkflowRunInfo,
  type WorkflowRunSummary,
} from '../queries/run-info.ts';
import { committedRun, startAnyVersion, startCommitted } from '../storage/committed-starts.ts';
import { JOB_STATES } from '../storage/format/outcome.ts';
import { cancelMessage, jobIdOf } from '../storage/format/run.ts';
import { checkTags } from '../storage/format/terms.ts';
import type { PostResult } from '../storage/inbox-writer.ts';
import { rejectionsOf } from '../storage/replies.ts';
import { RunStore, RunStores } from '../storage/run-store.ts';
import { READ_MAX_LENGTH, snapshotOf } from '../storage/snapshot.ts';
import { giveUpFailedRun } from '../storage/start-with.ts';

/**
 * The most time that `result()` spends after a timeout to find out why the run is unfinished, for the error message.
 */
const EXPLAIN_MAX_MS = 250;
/**
 * The maximum length of the id of an existing run. `start()` accepts only shorter ids, but a child's id contains its
 * parent's id and so can be longer.
 */
const ID_MAX_LENGTH = 65_536;

const pageLimitsOf = ({ limit = 100, valueMaxBytes }: QueueListOptions): { limit: number; valueMaxBytes: number } => ({
  limit: checkInteger('limit', limit, 1, 1000),
  valueMaxBytes: checkInteger('valueMaxBytes', valueMaxBytes ?? Number.MAX_SAFE_INTEGER, 0),
});

/**
 * Inspects and controls the runs of one workflow. It does not need the workflow's code. Get it from
 * `shared.workflow()` or from `shared.admin.workflow()`.
 */
export class WorkflowRuns<I = unknown, R = unknown, Tx = never, S = WorkflowSignals> {
  /** The name of the workflow. */
  readonly name: string;
  /** @internal */
  protected readonly store: RunStore;
  readonly #context: Context<unknown>;
  /**
   * What happens if a stored value cannot be decoded: `decode` throws, and `inspect` returns the encoded value. A
   * process that has neither the workflow's function nor its contract uses `inspect`, because it may lack the codec.
   */
  readonly #reading: Reading;
  readonly #signals: Definition['signals'];
  readonly #schema: Definition['schema'];
  readonly #sender: SignalSender;

  /** @internal */
  constructor(
    context: Context<unknown>,
    name: string,
    timeoutMs: number = REQUEST_TIMEOUT_MS,
    definition?: Definition | CheckedSchemas,
    seen?: Seen,
  ) {
    this.name = checkWorkflowName(name);
    this.#context = context;
    this.#reading = definition === undefined ? 'inspect' : 'decode';
    this.#signals = definition?.signals;
    this.#schema = definition?.schema;
    checkAbove('timeoutMs', timeoutMs, 0);
    this.store = seen ? new RunStore(context, name, timeoutMs, seen) : context.state(RunStores).of(name, timeoutMs);
    this.#sender = new SignalSender(this.store, definition);
  }

  /**
   * The stored schedules that start runs of this workflow. The workflow's workers start those runs when they are due.
   */
  get schedules(): Schedules<I, Tx> {
    const { store } = this;
    const target = scheduleTargetOf(store, (...run) => startAnyVersion(store, ...run), 'inspect');
    return new Schedules(this.#context, {
      ...target,
      kind: 'workflow',
      checkTags,
      timeoutMs: store.timeoutMs,
      schema: this.#schema,
    });
  }

  /**
   * Sends a value of up to 512 KiB to a run. It is kept until `wf.receive(name)` takes it. If the run ends first,
   * `get()` still lists it. The default value is `true`.
   *
   * Rejects with `refused` and the reason `not-found` if there is no such run, `run-finished` once its function has
   * ended, and `too-large` if it has been sent as many signals as its limits allow. Rejects with `mismatch` if the
   * `dedupeKey` has been used with another value.
   *
   * @example
   * await orders.signal('order-7', 'payment', { amount: 20 }, { dedupeKey: webhook.id });
   * const isDelivered = await onboarding.signal(userId, 'click', true, { ifRunning: true });
   * await digests.signal(userId, 'item', item, { startWith: { userId } });
   */
  signal<Name extends keyof S & string, IfRunning extends boolean = false, Own = undefined>(
    id: string,
    name: Name,
    ...rest: WorkflowSignalArguments<
      WorkflowSignalInput<S, Name>,
      WorkflowSignalOptions<Tx, IfRunning, I> & { readonly tx?: Own }
    >
  ): Promise<[IfRunning, Own] extends [true, undefined] ? boolean : void>;
  async signal(
    id: string,
    name: string,
    value: unknown = true,
    options: WorkflowSignalOptions<Tx> = {},
  ): Promise<unknown> {
    this.jobId(id);
    // An `await` here would keep `value` in memory, even for the calls of a burst that are refused as `overloaded`.
    const sent = this.#sender.signal(id, name, value, options);
    return sent.then((isDelivered) => (options.ifRunning ? isDelivered : undefined));
  }

  /**
   * Sends a value to a run like `signal()`, and resolves with the reply of its `wf.request(name)`.
   *
   * Rejects with `refused` and the reason `request-rejected` if the run rejects the request, `run-finished` if the run
   * ends without a reply, `request-unanswered` if it restarts without one, and `run-stuck` if it is stuck. Rejects with
   * `timed-out` after `waitMaxMs`. The run can still receive the request after that timeout.
   *
   * @example
   * const answer = await chats.request<string>('chat-7', 'ask', 'Where is my order?', { dedupeKey: message.id });
   */
  request<Reply = unknown, Name extends keyof S & string = never>(
    id: string,
    name: Name,
    ...rest: WorkflowSignalArguments<WorkflowSignalInput<S, Name>, WorkflowRequestOptions>
  ): Promise<WorkflowReplyValue<S, Name, Reply>>;
  /** Like the overload above, but with an explicit reply type, which must not contradict the request's schema. */
  request<Reply>(id: string, ...rest: WorkflowRequestArguments<S, Reply, WorkflowRequestOptions>): Promise<Reply>;
  async request(id: string, ...rest: readonly unknown[]): Promise<unknown> {
    const [name, value = true, options = {}] = rest as [string, unknown?, WorkflowRequestOptions?];
    this.jobId(id);
    const given = this.#sender.message(name, value, options);
    const signal = this.#signals === undefined ? given : await this.#sender.validated(given);
    const target: RequestTarget = {
      store: this.store,
      reading: this.#reading,
      deliver: (message) => this.#sender.deliver(id, message, options),
      result: (wait) => this.result(id, wait),
    };
    return new Request(target, id, signal.name, options).make(signal);
  }

  /** @internal */
  signalWithin(
    tx: unknown,
    id: string,
    name: string,
    value: unknown,
    options: Omit<WorkflowSignalOptions, 'tx'>,
  ): void {
    this.jobId(id);
    this.#sender.signalWithin(tx, id, name, value, options);
  }

  /**
   * Waits for a run to complete, and returns its result. If the run has no result, it rejects with `refused` and the
   * reason `run-failed`, `run-cancelled`, `run-stuck` or `not-found`. The `cause` is the error that the function threw.
   */
  async result(id: string, options: QueueResultOptions = {}): Promise<R> {
    const jobId = this.jobId(id);
    for (;;) {
      try {
        return (await this.store.jobQueue.result(jobId, options)) as R;
      } catch (error) {
        if (!(error instanceof EngineError) || error === options.signal?.reason) throw error;
        if (error.code === 'timed-out') throw await this.#unfinished(id);
        if (error.reason === 'not-found' && this.#mayBeFromSql && (await this.#job(id)) !== undefined) continue;
        if (error.reason === 'not-found') throw this.notFound(id);
        if (error.reason !== 'job-failed' && error.reason !== 'job-cancelled') throw error;
      }
      const job = await this.#job(id);
      const { state, error, errorDetails } =
        job === undefined ? ({} as Partial<WorkflowRunSummary>) : summaryOf(this.#context.values, this.name, job);
      // Without an error, the run has been redriven or deleted since the wait ended, so wait again.
      if (error === undefined) continue;
      const reason = state === 'stuck' ? 'run-stuck' : state === 'failed' ? 'run-failed' : 'run-cancelled';
      const text = {
        'run-stuck': `is stuck: ${error}`,
        'run-failed': `has failed: ${error}`,
        'run-cancelled': `was ${state}`,
      };
      const cause = errorDetails && errorFromDetails(errorDetails);
      throw new EngineError('refused', `${this.#describe(id)} ${text[reason]}`, { reason, cause });
    }
  }

  async #unfinished(id: string): Promise<EngineError> {
    const explain = async (): Promise<string | undefined> => {
      const job = await this.#job(id);
      return job?.state === 'waiting' ? (await this.#summaryOf(job)).error : undefined;
    };
    const why = await withTimeout(this.#context.env, EXPLAIN_MAX_MS, 'reading a run', explain).catch(() => undefined);
    const text =
      why === undefined ? 'has not finished yet: raise waitMaxMs, or see get()' : `is waiting, because ${why}`;
    return new EngineError('timed-out', `${this.#describe(id)} ${text}`);
  }

  #summaryOf(job: StoredQueueJob): Promise<WorkflowRunSummary<I, R>> {
    const summary = summaryOf<I, R>(this.#context.values, this.name, job);
    return this.#context.state(MissingVersions).explain(this.name, summary);
  }

  /** Returns a run with the timeline of its steps, or undefined if it does not exist or is no longer kept. */
  async get(id: string): Promise<WorkflowRunInfo<I, R> | undefined> {
    const job = await this.#job(id);
    if (job === undefined) return undefined;
    const snapshot = await snapshotOf(this.store, job, {
      lengthMax: READ_MAX_LENGTH,
      reading: 'inspect',
      hasInbox: true,
    });
    const summary = await this.#summaryOf(snapshot.job);
    const rejections = await rejectionsOf(this.#context, job.id, unreadOf(snapshot));
    return { ...summary, ...timelineOf(this.name, summary, snapshot, rejections), isTruncated: snapshot.isTruncated };
  }

  /**
   * Iterates over the values that the steps of a run pass to `emit()`, and ends when the run has finished. It throws
   * with the reason `not-found` if there is no such run, and `trimmed` if chunks that it needs are no longer kept.
   *
   * @example
   * for await (const { position, value } of chats.output('chat-7', { after, signal })) send(position, value);
   */
  output<T extends WorkflowChunkValue<S> = WorkflowChunkValue<S>>(
    id: string,
    options: WorkflowOutputOptions = {},
  ): AsyncGenerator<WorkflowChunk<T>, void> {
    this.jobId(id);
    return readOutput(this.store, id, this.#reading, options);
  }

  /**
   * Lists the runs in a state. Completed and stuck runs are sorted by finish time, latest first. Failed, cancelled and
   * terminated runs are sorted by start time, as by `find()`. Pass `next` as the `cursor` of the following page. Large
   * inputs and results make a page shorter.
   */
  async list(
    state: WorkflowRunState,
    options: QueueListOptions = {},
  ): Promise<{ readonly runs: readonly WorkflowRunSummary<I, R>[]; readonly next: string | undefined }> {
    if (JOB_STATES[checkState(state)] === 'cancelled') {
      const { runs, next } = await this.find({ ...options, state });
      return { runs, next };
    }
    const { limit, valueMaxBytes } = pageLimitsOf(options);
    const { port, queue } = this.store;
    const cursor = options.cursor === undefined ? undefined : checkName(options.cursor, 'cursor');
    // Do not pass `valueMaxBytes` to the store. The store would omit large payloads, and the run's id is in the
    // payload.
    const { jobs, next } = await this.store.call(() => port.list(queue, JOB_STATES[state], limit, cursor));
    return { runs: await this.#summariesOf(jobs, valueMaxBytes), next };
  }

  /**
   * Lists the runs that match a filter. By default, the most recently started run comes first. To get another page,
   * pass `next` or `previous` as `cursor`.
   *
   * A run that keeps matching while you read the pages is never skipped. A run can appear twice only with
   * `orderBy: 'finished'`, if it is redriven and finishes again.
   *
   * @example
   * const { runs, next } = await chats.find({ tag: 'tenant:acme', state: 'failed', finishedSince });
   */
  async find(options: WorkflowFindOptions = {}): Promise<WorkflowRunPage<I, R>> {
    const { limit, valueMaxBytes } = pageLimitsOf(options);
    const { jobs, next, previous } = await findPage(this.store, orderedQueryOf(options), limit, options.cursor);
    return { runs: await this.#summariesOf(jobs, valueMaxBytes), next, ...(previous !== undefined && { previous }) };
  }

  /** Returns how many of the runs that match a filter are in each state. */
  async counts(options: WorkflowCountOptions = {}): Promise<WorkflowRunCounts> {
    const limit = options.limit === undefined ? undefined : checkInteger('limit', options.limit, 1);
    return countRuns(this.store, queryOf(options), limit);
  }

  /** Returns the history of the runs, or of one `step`: throughput, durations and errors. Default: the last hour. */
  async stats(options: WorkflowStatsOptions = {}): Promise<Stats> {
    const examples = examplesOfRuns(this.store);
    return statsOf(
      this.#context,
      `workflow/${this.name}`,
      options,
      this.store.timeoutMs,
      examples,
      partOf('step', options.step),
    );
  }

  async #summariesOf(jobs: readonly StoredQueueJob[], valueMaxBytes: number): Promise<WorkflowRunSummary<I, R>[]> {
    const runs: WorkflowRunSummary<I, R>[] = [];
    for (const job of jobs) runs.push(abridged(await this.#summaryOf(job), job, valueMaxBytes));
    return runs;
  }

  /**
   * Asks a run to stop: its pending calls reject with an `AbortError`, its children are cancelled, and its
   * compensations run. Returns false if it has finished or does not exist. A failed run for which signals with
   * `startWith` are waiting is given up, and the next run begins.
   *
   * A stuck run is redriven, and the call waits for it for up to `timeoutMs`. If it gets stuck again, the call rejects
   * with `refused` and the reason `run-stuck`. Then fix the cause, or call `terminate()`.
   */
  async cancel(id: string): Promise<boolean> {
    const { store } = this;
    const jobId = this.jobId(id);
    let result = await this.#requestCancellation(store, id);
    if (result === 'ended' && (await startCommitted(store, jobId, this.#schema)))
      result = await this.#requestCancellation(store, id);
    if (result !== 'stuck') return result !== 'ended' || giveUpFailedRun(store, jobId);
    await store.jobQueue.result(jobId, { waitMaxMs: store.timeoutMs }).catch(() => {});
    const job = await this.#job(id);
    if (job?.state !== 'dead') return true;
    const { error } = summaryOf(this.#context.values, this.name, job);
    const text = `${this.#describe(id)} cannot be cancelled while it is stuck: call terminate() to stop it without compensation, or fix the cause and redrive it, which then cancels it. The cause: ${error}`;
    throw new EngineError('refused', text, { reason: 'run-stuck', outcome: 'applied' });
  }

  /**
   * Cancels the unfinished runs that match a filter, newest first, and returns their number. The filter must not be
   * empty. Runs that start during the call are not cancelled. The call does not wait for stuck runs or for
   * compensations.
   */
  cancelAll(filter: WorkflowRunFilter): Promise<number> {
    const store = new BulkRunStore(this.store);
    const cancel = async (id: string): Promise<boolean> => (await this.#requestCancellation(store, id)) !== 'ended';
    return cancelRuns(store, filter ?? {}, this.#schema, cancel);
  }

  async #requestCancellation(store: RunStore, id: string): Promise<PostResult> {
    const message = cancelMessage(this.name, id, await this.#serverTime());
    return store.send((isRepeat) => store.cancel(this.jobId(id), message, isRepeat));
  }

  /**
   * Stops a run and its descendants without compensation. It needs no worker, and works for stuck runs. Returns false
   * if the run has finished or does not exist. A call that rejects may have stopped only some of the runs, so call
   * `terminate()` again.
   */
  async terminate(id: string): Promise<boolean> {
    await startCommitted(this.store, this.jobId(id), this.#schema);
    return terminate(this.store, id);
  }

  /**
   * Lets a stuck or failed run continue. A stuck run continues from where it stopped. A failed run continues from its
   * failed call, or from the first call that was compensated. With `fromStep`, any finished or stuck run is rewound to
   * that step. Returns false for a run in another state.
   *
   * Rejects with `refused` and the reason `redrive-undecided` if the redrive would reuse the results of calls whose
   * effects may have been undone. Then pass `afterUndone` or `fromStep`. It also rejects if the run could overwrite the
   * work of a later run with its ordered key, unless you pass `outOfOrder`.
   */
  async redrive(id: string, options: WorkflowRedriveOptions = {}): Promise<boolean> {
    const proposal = await proposalFor(this.store, this.jobId(id), options);
    if (proposal?.error !== undefined) throw proposal.error;
    return proposal !== undefined && applyProposal(this.store, proposal);
  }

  /** Returns what `redrive()` would do, and changes nothing. Returns undefined if `redrive()` would return false. */
  async redrivePlan(id: string, options: WorkflowRedriveOptions = {}): Promise<WorkflowRedrivePlan | undefined> {
    return (await proposalFor(this.store, this.jobId(id), options))?.plan;
  }

  /**
   * Redrives the stuck runs that match a filter, oldest first, and returns their number. With `state: 'failed'`, it
   * redrives the failed runs instead. A run that `redrive()` would refuse is skipped, and reported to `onSkipped` or as
   * a warning.
   */
  redriveAll(filter: WorkflowRunFilter = {}, options: WorkflowRedriveAllOptions = {}): Promise<number> {
    return redriveRuns(new BulkRunStore(this.store), filter, options);
  }

  /**
   * Erases a finished run with its descendants and refused signals, and frees its id. Returns false if there was
   * neither a run nor such a signal.
   *
   * Rejects with `refused` and the reason `run-unfinished` if the run or a descendant has not finished. A call that
   * rejects may have erased only some of the runs, so fix the cause and call `delete()` again.
   */
  async delete(id: string): Promise<boolean> {
    const job = await this.#job(id);
    // Signals may have outlived their run, or never found one.
    if (job === undefined)
      return this.store.seen === undefined && (await deleteDeadLetters(this.store, [this.jobId(id)])) > 0;
    return this.store.isSeen(job) && (await deleteRuns(this.store, [job])) > 0;
  }

  /** @internal */
  protected jobId(id: string): string {
    if (typeof id === 'string' && id !== '' && id.length <= ID_MAX_LENGTH) return jobIdOf(this.name, id);
    throw invalid(`the id of a run must be a string that is not empty, not ${shown(id)}`);
  }

  /** @internal */
  protected notFound(id: string): EngineError {
    return new EngineError('refused', `${this.#describe(id)} does not exist`, { reason: 'not-found' });
  }

  /**
   * Returns the backend's time, for a message's timestamp. A run orders its messages and timeouts by time, so the
   * sender's own clock must not be used.
   */
  async #serverTime(): Promise<number> {
    await this.#context.serverClock.refresh();
    return Math.round(this.#context.serverClock.now());
  }

  #describe(id: string): string {
    return `run ${id} of workflow ${this.name}`;
  }

  /**
   * Whether SQL functions can start runs on this backend. If so, a run without a job may still have a committed start
   * request. `#job()` creates the run from that request.
   */
  get #mayBeFromSql(): boolean {
    return this.store.port.hasIntake === true;
  }

  #job(id: string): Promise<StoredQueueJob | undefined> {
    return committedRun(this.store, this.jobId(id), this.#schema);
  }
}

import type { StoredQueueJob } from '../../ports/queue-store.ts';
import { retry } from '../../runtime/async/retry.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { asUnknown, EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { errorFromDetails } from '../../runtime/errors/error-details.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { randomId } from '../../runtime/random-id.ts';
import { checkAbove, checkKnown, checkName } from '../../runtime/validation/arguments.ts';
import { checkInteger, type QueueListOptions, type QueueResultOptions } from '../queue/options.ts';
import { checkWorkflowName, type WorkflowSignalOptions } from './options.ts';
import {
  JOB_STATES,
  stateOf,
  summaryOf,
  timelineOf,
  type WorkflowRunInfo,
  type WorkflowRunState,
  type WorkflowRunSummary,
} from './run-info.ts';
import {
  cancelMessage,
  type Entry,
  jobIdOf,
  type Message,
  outcomeOf,
  type RunData,
  resultMessage,
  storable,
} from './storage/format.ts';
import { type RunStore, RunStores } from './storage/run-store.ts';

const SEND_ATTEMPTS = 3;
/** `get()` reads this many characters of a journal, and as many of an inbox. */
const READ_MAX_LENGTH = 64 * 2 ** 20;
/** Failed, cancelled and terminated runs share an index, so a page of one kind may need several requests. */
const PAGES_PER_LIST = 20;
/** The ids of children contain that of their parent, so they may be longer than those that `start()` accepts. */
const ID_MAX_LENGTH = 65_536;
const TERMINATIONS_AT_ONCE = 50;

/**
 * Inspects and controls the runs of one workflow. It does not need the workflow's code. Get it from
 * `shared.workflow()`, or from `shared.admin.workflow()`.
 */
export class WorkflowRuns<I = unknown, R = unknown, Tx = never> {
  /** The name of the workflow. */
  readonly name: string;
  /** @internal */
  protected readonly store: RunStore;
  readonly #context: Context<unknown>;
  readonly #timeoutMs: number;

  /** @internal */
  constructor(context: Context<unknown>, name: string, timeoutMs: number = REQUEST_TIMEOUT_MS) {
    this.name = checkWorkflowName(name);
    this.#context = context;
    this.#timeoutMs = checkAbove('timeoutMs', timeoutMs, 0);
    const stores = context.state(RunStores);
    this.store = timeoutMs === REQUEST_TIMEOUT_MS ? stores.of(name) : stores.create(name, timeoutMs);
  }

  /**
   * Sends a value of up to 512 KiB to a run. It is kept until `wf.receive(name)` takes it, or the run ends. The
   * default value is `true`. Rejects with `refused` and the reason `not-found` or `run-finished` if no run can receive
   * it.
   *
   * @example
   * await orders.signal('order-7', 'payment', { amount: 20 }, { dedupeKey: webhook.id });
   */
  async signal(
    id: string,
    name: string,
    value: unknown = true,
    options: WorkflowSignalOptions<Tx> = {},
  ): Promise<void> {
    checkKnown('workflow.signal', options, { dedupeKey: true, tx: true });
    const { dedupeKey, tx } = options;
    const jobId = this.jobId(id);
    const message = this.#signalMessage(name, value, dedupeKey);
    // A write to the inbox would lock the run until the commit, and with it the batches of its worker.
    if (tx !== undefined) return void (await this.store.signalQueue.add({ id, message }, { tx, key: jobId }));
    if (await this.#send(() => this.store.deliver(jobId, message))) return;
    const job = await this.#job(id);
    if (job === undefined) throw this.notFound(id);
    const text = `${this.#describe(id)} cannot receive a signal, because it is ${stateOf(job)}`;
    throw new EngineError('refused', text, { reason: 'run-finished' });
  }

  /** @internal */
  signalWithin(
    tx: unknown,
    id: string,
    name: string,
    value: unknown,
    options: Omit<WorkflowSignalOptions, 'tx'>,
  ): void {
    checkKnown('within().signal', options, { dedupeKey: true });
    const key = this.jobId(id);
    const message = this.#signalMessage(name, value, options.dedupeKey);
    this.store.signalQueue.addWithin(tx, [{ data: { id, message }, key }]);
  }

  #signalMessage(name: string, value: unknown, dedupeKey: string | undefined): Message {
    return {
      kind: 'signal',
      id: dedupeKey === undefined ? randomId(this.#context.env) : `key ${checkName(dedupeKey, 'dedupeKey')}`,
      name: checkName(name, 'the name of a signal'),
      value: storable('the value of a signal', value),
      atMs: this.#nowMs,
    };
  }

  /**
   * Waits for a run to complete, and returns its result. Rejects with `refused` and the reason `run-failed`,
   * `run-cancelled`, `run-stuck` or `not-found` if there is none. The `cause` is the error that the function threw.
   */
  async result(id: string, options: QueueResultOptions = {}): Promise<R> {
    const jobId = this.jobId(id);
    for (;;) {
      try {
        return (await this.store.jobQueue.result(jobId, options)) as R;
      } catch (error) {
        if (!(error instanceof EngineError) || error === options.signal?.reason) throw error;
        if (error.code === 'timed-out')
          throw new EngineError(
            'timed-out',
            `${this.#describe(id)} has not finished yet: raise waitMaxMs, or see get()`,
          );
        if (error.reason === 'not-found') throw this.notFound(id);
        if (error.reason !== 'job-failed' && error.reason !== 'job-cancelled') throw error;
      }
      const job = await this.#job(id);
      const { state, error, errorDetails } =
        job === undefined ? ({} as Partial<WorkflowRunSummary>) : summaryOf(this.#context.values, this.name, job);
      // Otherwise it has been redriven or deleted meanwhile.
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

  /** Returns a run with the timeline of its steps, or undefined if it does not exist or is no longer kept. */
  async get(id: string): Promise<WorkflowRunInfo<I, R> | undefined> {
    const job = await this.#job(id);
    if (job === undefined) return undefined;
    const summary = summaryOf<I, R>(this.#context.values, this.name, job);
    const [journal, inbox] = await Promise.all([
      this.store.readAll<Entry>(job.id, 'journal', READ_MAX_LENGTH),
      this.store.readAll<Message>(job.id, 'inbox', READ_MAX_LENGTH),
    ]);
    const isTruncated = !journal.isComplete || !inbox.isComplete;
    return { ...summary, ...timelineOf(this.name, summary, journal.items, inbox.items), isTruncated };
  }

  /** Lists the runs in a state. Finished runs come latest first. Pass `next` as the `cursor` of the following page. */
  async list(
    state: WorkflowRunState,
    options: QueueListOptions = {},
  ): Promise<{ readonly runs: readonly WorkflowRunSummary<I, R>[]; readonly next: string | undefined }> {
    if (typeof state !== 'string' || !Object.hasOwn(JOB_STATES, state))
      throw invalid(`state must be one of ${Object.keys(JOB_STATES).join(', ')}, not ${shown(state)}`);
    checkKnown('workflow.list', options, { limit: true, cursor: true });
    const limit = checkInteger('limit', options.limit ?? 100, 1, 1000);
    const { port, queue } = this.store;
    const runs: WorkflowRunSummary<I, R>[] = [];
    let next = options.cursor === undefined ? undefined : checkName(options.cursor, 'cursor');
    for (let pages = 1; ; pages++) {
      const page = await this.#request(() => port.list(queue, JOB_STATES[state], limit - runs.length, next));
      for (const job of page.jobs)
        if (stateOf(job) === state) runs.push(summaryOf(this.#context.values, this.name, job));
      next = page.next;
      const isEnough =
        runs.length === limit || JOB_STATES[state] !== 'cancelled' || (pages >= PAGES_PER_LIST && runs.length > 0);
      if (next === undefined || isEnough) return { runs, next };
    }
  }

  /**
   * Asks a run to stop: its pending calls reject with an `AbortError`, its children are cancelled, and its
   * compensations run. Returns false if it has finished or does not exist. A stuck run reacts once it is redriven.
   */
  async cancel(id: string): Promise<boolean> {
    const [jobId, message] = [this.jobId(id), cancelMessage(this.name, id, this.#nowMs)];
    return this.#send(() => this.store.post(jobId, message));
  }

  /**
   * Stops a run and its children without compensation. It needs no worker, and works for stuck runs. Returns false if
   * the run has finished or does not exist. If it rejects, call it again.
   */
  async terminate(id: string): Promise<boolean> {
    const { port, queue, jobQueue } = this.store;
    const jobId = this.jobId(id);
    const tell = (): Promise<boolean> =>
      this.store.post(jobId, { kind: 'terminate', id: 'terminate', atMs: this.#nowMs });
    let isChanged = false;
    let job = await this.#job(id);
    for (
      ;
      job !== undefined && outcomeOf(this.#context.values, this.name, id, job) === undefined && !isChanged;
      job = await this.#job(id)
    ) {
      if (job.state === 'dead') {
        // A dead letter cannot be cancelled. The message keeps a worker from running steps in the moment between.
        await tell();
        await this.#request(() => port.redrive(queue, [jobId]));
      }
      isChanged = (await this.#request(() => port.cancel(queue, [jobId]))) > 0;
    }
    if (job?.state === 'running') {
      // It can record nothing more, but stays running until its worker has noticed, or its claim has expired.
      await tell();
      await jobQueue.result(jobId, { waitMaxMs: this.#timeoutMs }).catch(() => {});
      job = await this.#job(id);
    }
    if (job === undefined || !(stateOf(job) === 'terminated' || job.state === 'running')) return false;
    await this.#terminateRelatives(id, job);
    return isChanged;
  }

  async #terminateRelatives(id: string, job: StoredQueueJob): Promise<void> {
    const stores = this.#context.state(RunStores);
    const { parent } = (JSON.parse(job.data) ?? {}) as Partial<RunData>;
    if (parent !== undefined) {
      const outcome = outcomeOf(this.#context.values, this.name, id, { ...job, state: 'cancelled' })!;
      const message = resultMessage(parent.call, outcome, this.#nowMs);
      await this.#send(() => stores.of(parent.workflow).post(jobIdOf(parent.workflow, parent.id), message));
    }
    const { items } = await this.store.readAll<Entry>(job.id, 'journal', Number.POSITIVE_INFINITY);
    const { steps } = timelineOf(this.name, summaryOf(this.#context.values, this.name, job), items, []);
    const children = steps.flatMap(({ child, finishedAt }) => (finishedAt === undefined && child) || []);
    for (let start = 0; start < children.length; start += TERMINATIONS_AT_ONCE) {
      const some = children.slice(start, start + TERMINATIONS_AT_ONCE);
      await Promise.all(
        some.map((child) => new WorkflowRuns(this.#context, child.workflow, this.#timeoutMs).terminate(child.id)),
      );
    }
  }

  /** Lets a stuck run continue from where it stopped. Returns false if it is not stuck. */
  async redrive(id: string): Promise<boolean> {
    return this.store.jobQueue.redrive(this.jobId(id));
  }

  /** Lets all stuck runs continue, and returns their number. */
  redriveAll(): Promise<number> {
    return this.store.jobQueue.redriveAll();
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

  get #nowMs(): number {
    return Math.round(this.#context.serverClock.now());
  }

  #describe(id: string): string {
    return `run ${id} of workflow ${this.name}`;
  }

  async #job(id: string): Promise<StoredQueueJob | undefined> {
    const jobId = this.jobId(id);
    return (await this.#context.limiters.calls('queue').run(() => this.store.jobs([jobId]))).get(jobId);
  }

  #request<T>(send: () => Promise<T>): Promise<T> {
    const { env, limiters } = this.#context;
    return limiters
      .calls('queue')
      .run(() => withTimeout(env, this.#timeoutMs, `request for workflow ${this.name}`, send));
  }

  /** A message can be repeated, because the run recognises its id. */
  #send(post: () => Promise<boolean>): Promise<boolean> {
    let maybeSent = false;
    const retryIf = (error: unknown, failures: number): boolean => {
      maybeSent ||= error instanceof EngineError && error.outcome === 'unknown';
      return isTransient(error) && failures < SEND_ATTEMPTS;
    };
    return retry(this.#context.env, post, { delayMs: 100, retryIf }).catch((error: unknown) => {
      throw maybeSent && error instanceof EngineError ? asUnknown(error) : error;
    });
  }
}

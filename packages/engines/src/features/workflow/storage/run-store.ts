/** Reads and writes the runs of one workflow. Concurrent runs share their requests. */

import { LruMap } from '@quorate/patterns/resilience';
import type {
  InboxResult,
  InboxWrite,
  JobReopening,
  JournalRead,
  JournalWrite,
  UnclaimedEnd,
} from '../../../ports/journal-store.ts';
import type { QueueJobState, QueueStore, StoredQueueJob } from '../../../ports/queue-store.ts';
import { retry } from '../../../runtime/async/retry.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { asUnknown, EngineError } from '../../../runtime/errors/engine-error.ts';
import type { WhenUsedOptions } from '../../../runtime/identity.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { Announcements } from '../../queue/announcements.ts';
import { isSeen, type Seen } from '../../queue/management/seen-jobs.ts';
import { Queue } from '../../queue/queue.ts';
import { DEFAULT_LIMITS, type RunLimits } from '../definition/limits.ts';
import { DeadlineTimers } from './deadline-jobs.ts';
import { FirstSignals } from './first-signals.ts';
import { failureOf, failureText, outcomeOf } from './format/outcome.ts';
import { itemsIn, itemText } from './format/records.ts';
import {
  type Cancellation,
  fieldsIn,
  jobIdOf,
  type Message,
  payloadOf,
  queueOf,
  resultMessage,
  type Signal,
  signalQueueOf,
  startedAtMsOf,
} from './format/run.ts';
import { type Behind, InboxWriter, type InboxWriterOptions, type Post, type PostResult } from './inbox-writer.ts';
import { Receipts } from './receipts.ts';
import { Replies, type Reply } from './replies.ts';
import { JOBS_PER_READ, type Records, RunBatches } from './run-batches.ts';
import { RunStarts } from './run-starts.ts';
import { type ItemOf, RunView } from './run-view.ts';

const SEND_ATTEMPTS = 3;
const STORES_MAX = 1000;
const GAP_PER_REQUEST_MS = 0.25;

export type Port = QueueStore<unknown>;

function portOf({ backend }: Context<unknown>): Port {
  if (backend.queues !== undefined) return backend.queues;
  const message = `${backend.name} does not support workflows: use sagas, or a backend with job queues`;
  throw new EngineError('unsupported', message);
}

/** The payload of a job of the signal queue. `id` is that of the run. */
export interface RelayedSignal extends WhenUsedOptions {
  readonly id: string;
  readonly message: Signal;
  readonly ifRunning?: boolean | undefined;
}

export class RunStore {
  readonly context: Context<unknown>;
  readonly workflow: string;
  readonly timeoutMs: number;
  /** The runs that an operator has seen and selected. If set, the store cancels, redrives and deletes only those. */
  readonly seen: Seen | undefined;
  readonly port: Port;
  readonly queue: string;
  readonly jobQueue: Queue<unknown, unknown, unknown>;
  readonly signalQueue: Queue<RelayedSignal, void, unknown>;
  readonly receipts: Receipts = new Receipts((id, from) => this.records(id, 'inbox', from));
  /** Calls its listeners when a run may have replied to a request. */
  readonly replyHints: Announcements;
  readonly firstSignals: FirstSignals;
  readonly timers: DeadlineTimers;
  readonly starts: RunStarts = new RunStarts(this);
  readonly #batches: RunBatches = new RunBatches(this);
  readonly #inboxes: InboxWriter;
  /**
   * A second writer, for signals that were sent in transactions. A write in `#inboxes` may wait until such a signal is
   * delivered. With one writer, that signal would be queued behind the waiting write, which is a deadlock.
   */
  readonly #relays: InboxWriter;

  constructor(context: Context<unknown>, workflow: string, timeoutMs: number, seen?: Seen) {
    this.context = context;
    this.seen = seen;
    this.workflow = workflow;
    this.timeoutMs = timeoutMs;
    this.port = portOf(context);
    this.queue = queueOf(workflow);
    this.jobQueue = new Queue(context, this.queue, { timeoutMs }, true);
    this.signalQueue = new Queue(context, signalQueueOf(workflow), { timeoutMs }, true);
    this.timers = new DeadlineTimers(this);
    this.replyHints = new Announcements(context, {
      open: (signal) => this.port.announceReply && this.port.outputs?.(this.queue, signal),
      gapPerListenerMs: GAP_PER_REQUEST_MS,
    });
    this.firstSignals = new FirstSignals({
      values: context.values,
      page: (id, from) => this.read({ id, list: 'inbox', from }),
      dataOf: async (id) => fieldsIn(await this.#batches.payloads.add(id)),
    });
    const inboxes: InboxWriterOptions = {
      env: context.env,
      timeoutMs,
      send: (writes) => this.#post(writes),
      limitsOf: async (id) => fieldsIn(await this.#batches.payloads.add(id)).limits ?? DEFAULT_LIMITS,
    };
    this.#inboxes = new InboxWriter(inboxes);
    this.#relays = new InboxWriter(inboxes);
  }

  get acceptsTransactions(): boolean {
    return this.port.completeWithin !== undefined;
  }

  /** Returns a view of the run that `job` stores. It sends no request until one of its methods is called. */
  view(job: Pick<StoredQueueJob, 'id' | 'data'>): RunView {
    return new RunView(this, job.id, payloadOf(job));
  }

  isSeen(job: StoredQueueJob): boolean {
    if (this.seen === undefined) return true;
    return isSeen({ ...job, addedAtMs: startedAtMsOf(job, payloadOf(job)) }, this.seen);
  }

  /**
   * Appends a record to a run's journal, and returns the length of the run's inbox. Returns undefined if the store
   * refuses the write, because the claim has ended or a failover has lost records that the writer has seen.
   */
  append(write: JournalWrite, ttlMs: number): Promise<number | undefined> {
    return this.#batches.appends.add({ ttlMs, ...write }, write.record.length + (write.lastRead?.record.length ?? 0));
  }

  /**
   * Like `append`, for a write that may have to wait for a transaction. It gets a request of its own, so that it delays
   * no other run.
   */
  async appendAlone(write: JournalWrite, ttlMs: number): Promise<number | undefined> {
    return (await this.#batches.sendAppends([{ ttlMs, ...write }]))[0];
  }

  /** Stores the reply to a request, unless the request already has a reply. */
  async reply(id: string, replyTo: string, reply: Reply): Promise<void> {
    await this.request(() => this.context.state(Replies).put(id, replyTo, reply));
    // A failed announcement is harmless, because the sender of the request also polls for the reply.
    this.port.announceReply?.(this.queue).catch(() => {});
  }

  read(read: JournalRead): Promise<Records> {
    return this.#batches.reads.add(read);
  }

  /** Yields the records of a list. It holds one page at a time. */
  async *records(id: string, list: JournalRead['list'], first: number = 0): AsyncGenerator<string> {
    for (let from = first; ;) {
      const { records, isComplete } = await this.read({ id, list, from });
      yield* records;
      if (isComplete) return;
      from += records.length;
    }
  }

  /** Like `records`, but yields the entries or messages that the records contain. */
  async *items<List extends keyof ItemOf>(id: string, list: List, first: number = 0): AsyncGenerator<ItemOf[List]> {
    for await (const record of this.records(id, list, first))
      yield* itemsIn<ItemOf[List]>(this.context.values, record, 'inspect');
  }

  /**
   * Sends a message without counting it towards the run's limits on signals. Returns false if the run does not exist or
   * has finished.
   */
  async post(id: string, message: Message): Promise<boolean> {
    return (await (message.kind === 'cancel' ? this.cancel(id, message) : this.#write(id, message))) !== 'ended';
  }

  /**
   * Sends a cancellation to a run. A stuck run is also redriven, so that a worker handles the message. A run that has
   * never been claimed has nothing to compensate, so it ends here, without waiting for its key or a worker.
   *
   * @param isRepeat Whether an earlier try of this call may have ended the run already.
   */
  async cancel(id: string, message: Cancellation, isRepeat: boolean = false): Promise<PostResult> {
    const posted = await this.#write(id, message);
    if (posted === 'stuck') await this.redrive(id);
    if (posted === 'stuck' || (posted === 'ended' && !isRepeat)) return posted;
    const { error, proof } = message;
    const result = failureText(this.context.values, { state: 'cancelled', error, proof });
    const hasEnded = posted !== 'ended' && (await this.endUnclaimed({ id, result }));
    const job = hasEnded || posted === 'ended' ? await this.job(id) : undefined;
    if (job?.state !== 'cancelled' || job.startedAtMs !== undefined || job.result === undefined) return posted;
    await Promise.all([this.tellParent(job), this.timers.remove(job)]);
    await this.view(job).reportUnread();
    return 'stored';
  }

  /**
   * Cancels a job if it has never been claimed. False means that the job is unchanged. True means only that it may have
   * been cancelled, because the subclass `BulkRunStore` cancels many jobs in one request and gets one result for all.
   */
  async endUnclaimed({ id, result }: UnclaimedEnd): Promise<boolean> {
    return (await this.call(() => this.port.cancel(this.queue, [id], { result }))) > 0;
  }

  async redrive(id: string): Promise<boolean> {
    return (await this.call(() => this.port.redrive(this.queue, [id], this.seen?.condition))) > 0;
  }

  reopen(reopening: JobReopening): Promise<boolean> {
    return this.call(() => this.port.reopen(this.queue, reopening, this.seen?.condition));
  }

  /**
   * Sends a run's outcome to its parent, if it has one. Use it for a run that was terminated, or cancelled before any
   * worker claimed it, because no worker sends the outcome of such a run.
   */
  async tellParent(job: StoredQueueJob): Promise<void> {
    const { values, serverClock } = this.context;
    const { id, parent } = payloadOf(job);
    if (parent === undefined) return;
    const message = resultMessage(parent, outcomeOf(values, this.workflow, id, job)!, Math.round(serverClock.now()));
    const { proof } = failureOf(job);
    const parents = this.context.state(RunStores).of(parent.workflow);
    await parents.post(jobIdOf(parent.workflow, parent.id), { ...message, proof });
  }

  /**
   * Sends a signal.
   *
   * @param limits The run's limits on signals. Default: the limits that the run was started with.
   * @param isLate Stores the signal even if the run has ended, so that `get()` lists it.
   * @param isUrgent Ends the delay of a run that has never been claimed.
   */
  signal(
    id: string,
    signal: Signal,
    limits: RunLimits | undefined,
    {
      isLate = false,
      isUrgent = false,
      behind,
    }: { isLate?: boolean; isUrgent?: boolean; behind?: Behind | undefined } = {},
  ): Promise<PostResult> {
    return this.#write(id, signal, { limits, isLate, behind }, isUrgent);
  }

  async *pages(
    state: QueueJobState,
    limit: number = JOBS_PER_READ,
    valueMaxBytes?: number,
  ): AsyncGenerator<readonly StoredQueueJob[]> {
    let cursor: string | undefined;
    do {
      const page = await this.call(() => this.port.list(this.queue, state, limit, cursor, valueMaxBytes));
      yield page.jobs;
      cursor = page.next;
    } while (cursor !== undefined);
  }

  async job(id: string): Promise<StoredQueueJob | undefined> {
    return (await this.call(() => this.port.get(this.queue, [id])))[0];
  }

  /** Returns the payload of a job. Concurrent calls share their requests. */
  payload(id: string): Promise<string | undefined> {
    return this.#batches.payloads.add(id);
  }

  /** Returns when a job of the signal queue was added, if it exists. Concurrent calls share their requests. */
  relayAddedAtMs(id: string): Promise<number | undefined> {
    return this.#batches.relayTimes.add(id);
  }

  /** Returns the jobs that exist, by id. */
  async jobs(ids: readonly string[]): Promise<Map<string, StoredQueueJob>> {
    const found = new Map<string, StoredQueueJob>();
    for (let start = 0; start < ids.length; start += JOBS_PER_READ) {
      const page = await this.request(() => this.port.get(this.queue, ids.slice(start, start + JOBS_PER_READ)));
      for (const job of page) found.set(job.id, job);
    }
    return found;
  }

  /** Makes a request with a timeout. */
  request<T>(send: () => Promise<T>): Promise<T> {
    return withTimeout(this.context.env, this.timeoutMs, `request for workflow ${this.workflow}`, send);
  }

  /**
   * Like `request`, but first waits for the concurrency limiter of queue calls. Use it for the application's calls,
   * which can come in bursts.
   */
  call<T>(send: () => Promise<T>): Promise<T> {
    return this.context.limiters.calls('queue').run(() => this.request(send));
  }

  /**
   * Runs `attempt`, and retries it after transient errors, up to `SEND_ATTEMPTS` tries in all. If the operation may
   * have had an effect, the final error has the outcome `unknown`. Retrying a message is safe, because a run ignores
   * repeats.
   *
   * @param hasWritten Whether the operation has already had an effect before the first try.
   */
  send<T>(attempt: (mayBeApplied: boolean) => Promise<T>, hasWritten: boolean = false): Promise<T> {
    let mayBeApplied = hasWritten;
    const retryIf = (error: unknown, failures: number): boolean => {
      mayBeApplied ||= error instanceof EngineError && error.outcome === 'unknown';
      return isTransient(error) && failures < SEND_ATTEMPTS;
    };
    return retry(this.context.env, () => attempt(mayBeApplied), { delayMs: 100, retryIf }).catch((error: unknown) => {
      throw mayBeApplied && error instanceof EngineError ? asUnknown(error) : error;
    });
  }

  async #write(
    id: string,
    message: Message,
    signal?: Post['signal'],
    isUrgent: boolean = message.kind === 'cancel',
  ): Promise<PostResult> {
    // The nonce makes each record unique. After a failover, a repeat of a message may take the position of the lost
    // original, and a worker that has read the original must notice the difference.
    const stored = { ...message, nonce: randomId(this.context.env).slice(-8) };
    const text = itemText(this.context.values, stored);
    const carriedBy = message.kind === 'signal' ? message.carriedBy : undefined;
    const writer = signal && (message as Signal).isTransactional ? this.#relays : this.#inboxes;
    return writer.post(id, { text, isUrgent, carriedBy, signal });
  }

  async #post(writes: readonly InboxWrite[]): Promise<readonly InboxResult[]> {
    const results = await this.request(() => this.port.post(this.queue, writes, this.seen?.condition));
    const { listeners } = this.context.state(RunStores);
    for (const [index, { id }] of writes.entries()) if (results[index] === 'stored') listeners.get(id)?.();
    return results;
  }
}

/** Caches the `RunStore` of each workflow. Each `Coordinator` has one instance. */
export class RunStores {
  /**
   * A callback for each run that this `Coordinator` is executing, by job id. It is called when the same `Coordinator`
   * has stored a message for that run, so that the run need not wait for its next poll.
   */
  readonly listeners: Map<string, () => void> = new Map();
  readonly #stores = new LruMap<RunStore>(STORES_MAX);
  readonly #context: Context<unknown>;

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /**
   * Returns the store of a workflow. A store with the default timeout is cached, so it can batch the requests of
   * different callers. For any other timeout, each call creates a new store.
   */
  of(workflow: string, timeoutMs: number = REQUEST_TIMEOUT_MS): RunStore {
    if (timeoutMs !== REQUEST_TIMEOUT_MS) return new RunStore(this.#context, workflow, timeoutMs);
    const store = this.#stores.get(workflow) ?? new RunStore(this.#context, workflow, timeoutMs);
    this.#stores.set(workflow, store);
    return store;
  }
}

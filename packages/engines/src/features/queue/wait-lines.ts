/**
 * Durable lines for work that is not a job itself, such as the steps of workflows. A line is a key of an internal
 * queue, and a waiter has a ticket: a job with that key. The waiter may proceed while its ticket has one of the key's
 * slots. A waiter can pass several lines in order, and keeps its slot in each while it waits in the next.
 */
import { Batcher } from '@quorate/env/async';
import { LruMap } from '@quorate/patterns/resilience';
import type { NewQueueJob, QueueOutcome, StoredQueueJob } from '../../ports/queue-store.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { afterMicrotasks } from '../../runtime/process/microtasks.ts';
import { Companions } from '../queue-jobs/companion-queues.ts';
import { storedIdOf } from '../queue-jobs/job-ids.ts';
import { newJob } from '../queue-jobs/new-jobs.ts';
import { queueStoreOf } from '../queue-jobs/store.ts';
import { type CompanionOptions, Standby } from './companions.ts';
import { UNFINISHED } from './management/keyed-jobs.ts';
import { type HeldJob, RELEASE } from './worker/attempt.ts';

export interface Line<Stage> {
  /**
   * The kind of line, such as the kind for rate limits. A waiter is in at most one line of each kind. It joins its
   * lines in the order of `WaitLinesOptions.stages`.
   */
  readonly stage: Stage;
  readonly key: string;
  readonly slots: number;
  /** The delay before the first check that a waiter still needs its slot. It starts when the ticket gets the slot. */
  readonly checkMs: number;
}

/** Wakes a waiter, so that it calls `placeOf`. Returns false if the waiter may have missed the wake-up. */
type Wake<Waiter> = (waiter: Waiter) => Promise<boolean>;

/** The options of {@link WaitLines}. `Waiter` is a list of strings that identifies one waiter. */
export interface WaitLinesOptions<Waiter, Stage> {
  readonly queue: string;
  /** The stages of the lines, in the order in which waiters pass them. */
  readonly stages: readonly Stage[];
  readonly wake: Wake<Waiter>;
  /**
   * Whether a waiter whose ticket has a slot still needs that slot. The waiter may have ended without calling `leave`.
   */
  isWaiting(waiter: Waiter, slot: { readonly sinceMs: number; readonly isWoken: boolean }): Promise<boolean>;
}

/**
 * The payload of a ticket, the job that represents a waiter in a line. The ticket is in the first of `lines`. The
 * waiter joins the other lines later.
 */
interface Ticket<Waiter, Stage> {
  readonly waiter: Waiter;
  readonly lines: readonly Line<Stage>[];
}

/** The state of a ticket that has a slot, stored in the job's `options`. `sinceMs` is when the ticket got the slot. */
interface SlotState {
  readonly sinceMs: number;
  /** Whether `#handle` has put the waiter into its next line or, if this line is the last, has woken the waiter. */
  readonly isPassedOn: boolean;
}

const TICKETS_AT_ONCE = 100;
const BATCH_MAX = 500;
const BUSY_LINES_MAX = 10_000;
const WAKE_AGAIN_MS = 5;
const RETRY_MS = 1000;
/** The longest interval between two checks that a waiter still needs its slot. The interval doubles up to this. */
const CHECK_MAX_MS = 60_000;

export class WaitLines<Waiter extends readonly string[], Stage extends string> {
  readonly #context: Context<unknown>;
  readonly #options: WaitLinesOptions<Waiter, Stage>;
  /** The keys of the lines that had waiters when this process last looked. */
  readonly #busy = new LruMap<true>(BUSY_LINES_MAX);
  readonly #adds: Batcher<NewQueueJob, boolean>;
  readonly #reads: Batcher<string, StoredQueueJob | undefined>;
  readonly #removals: Batcher<string, undefined>;
  #serving: { readonly standby: Standby; users: number } | undefined;

  constructor(context: Context<unknown>, options: WaitLinesOptions<Waiter, Stage>) {
    this.#context = context;
    this.#options = options;
    const [port, { queue }] = [queueStoreOf(context), options];
    const batch = { itemsMax: BATCH_MAX, concurrentMax: 1, defer: afterMicrotasks };
    this.#adds = new Batcher({
      ...batch,
      isolates: (error) => !isTransient(error),
      send: async (jobs) => {
        const distinct = [...new Map(jobs.map((job) => [job.id, job])).values()];
        const added = new Set(await this.#request(() => port.add(queue, distinct)));
        return jobs.map(({ id }) => added.has(id));
      },
    });
    this.#removals = new Batcher({
      ...batch,
      send: (ids) => this.#request(() => port.cancel(queue, [...new Set(ids)])).then(() => ids.map(() => undefined)),
    });
    this.#reads = new Batcher({
      ...batch,
      send: async (ids) => {
        const jobs = await this.#request(() => port.get(queue, [...new Set(ids)]));
        const found = new Map(jobs.filter(({ state }) => UNFINISHED.includes(state)).map((job) => [job.id, job]));
        return ids.map((id) => found.get(id));
      },
    });
  }

  /**
   * Runs a worker that advances or wakes each waiter whose ticket gets a slot. All callers share that worker, which
   * stops once each of them has called the returned function.
   */
  serve(options: CompanionOptions): () => Promise<void> {
    this.#serving ??= { standby: this.#standby(options, this.#options.wake), users: 0 };
    const serving = this.#serving;
    serving.users++;
    let stopping: Promise<void> | undefined;
    const stop = async (): Promise<void> => {
      if (--serving.users > 0) return;
      this.#serving = undefined;
      await serving.standby.stop();
    };
    return () => (stopping ??= stop());
  }

  /**
   * Like `serve`, but stops when no ticket is ready to be handled. Returns whether it has woken a waiter for which
   * `isOwn` is true.
   */
  async serveOnce(options: CompanionOptions, isOwn: (waiter: Waiter) => boolean): Promise<boolean> {
    let hasWoken = false;
    const wake = (waiter: Waiter): Promise<boolean> => {
      hasWoken ||= isOwn(waiter);
      return this.#options.wake(waiter);
    };
    await this.#standby(options, wake).stopWhenEmpty({});
    return hasWoken;
  }

  /**
   * Whether all slots of a line are in use, so that a waiter who skipped the line would overtake others. It returns
   * false without a request unless this process has recently put a waiter into that line.
   */
  async isBusy({ key, slots }: Line<Stage>): Promise<boolean> {
    if (this.#busy.get(key) === undefined) return false;
    const page = await this.#request(() => queueStoreOf(this.#context).listKey(this.#options.queue, key, slots));
    const count = page.ids.length;
    if (count === 0) this.#busy.delete(key);
    return count >= slots;
  }

  /**
   * Puts a waiter into the first of `lines`. The waiter joins each further line once it has a slot in the one before.
   * Returns false if the waiter may have been in the first line already, as after a crash. The waiter may then have a
   * slot, so it must call `placeOf`.
   */
  async join(waiter: Waiter, lines: readonly Line<Stage>[]): Promise<boolean> {
    const { stage, key, slots } = lines[0]!;
    const ticket: Ticket<Waiter, Stage> = { waiter, lines };
    const job = newJob(this.#context.env, JSON.stringify(ticket), { key, keyConcurrentMax: slots });
    for (const line of lines) this.#busy.set(line.key, true);
    const isNew = await this.#adds.add({
      ...job,
      id: this.#idOf(waiter, stage),
      isNamed: true,
      replacesCancelled: true,
    });
    this.#context.state(Companions).wake(this.#options.queue);
    return isNew;
  }

  /**
   * Reports where a waiter is in `lines`. `stages` has the `stage` of each line in which the waiter has a ticket.
   * `isWaiting` is whether the waiter is still waiting for a slot in the last of those lines.
   */
  async placeOf(
    waiter: Waiter,
    lines: readonly Line<Stage>[],
  ): Promise<{ readonly stages: Stage[]; readonly isWaiting: boolean }> {
    const stages = lines.map(({ stage }) => stage);
    const tickets = await Promise.all(stages.map((stage) => this.#reads.add(this.#idOf(waiter, stage))));
    const last = tickets.findLast((job) => job !== undefined);
    const isWaiting = last !== undefined && last.startedAtMs === undefined;
    return { stages: stages.filter((_, index) => tickets[index] !== undefined), isWaiting };
  }

  /**
   * Removes a waiter's tickets. Never rejects. If a removal fails, `#handle` removes that ticket later, when it finds
   * that the waiter no longer needs its slot.
   */
  async leave(waiter: Waiter, stages: readonly Stage[] = this.#options.stages): Promise<void> {
    await Promise.allSettled(stages.map((stage) => this.#removals.add(this.#idOf(waiter, stage))));
  }

  #idOf(waiter: Waiter, stage: Stage): string {
    return storedIdOf(this.#options.queue, JSON.stringify([stage, waiter]));
  }

  #standby(options: CompanionOptions, wake: Wake<Waiter>): Standby {
    // A ticket whose handling fails is retried later. The error is not logged, because the health monitor reports
    // outages.
    const handle = (held: HeldJob): Promise<QueueOutcome> =>
      this.#handle(held, wake).catch(() => ({ kind: 'release', delayMs: RETRY_MS }));
    const companion = { queue: this.#options.queue, concurrentMax: TICKETS_AT_ONCE, handler: () => handle };
    return new Standby(this.#context, companion, options);
  }

  /**
   * Handles a ticket that has a slot. The first call for a ticket puts the waiter into its next line. If this line is
   * the last, that call wakes the waiter instead. Later calls check that the waiter still needs the slot. Between
   * calls, the ticket's job is released with a delay, and keeps its slot.
   */
  async #handle({ job }: HeldJob, wake: Wake<Waiter>): Promise<QueueOutcome> {
    const { waiter, lines }: Ticket<Waiter, Stage> = JSON.parse(job.data);
    const { isWaiting } = this.#options;
    const later = lines.slice(1);
    await this.#context.serverClock.refresh();
    const nowMs = Math.floor(this.#context.serverClock.now());
    const { sinceMs = nowMs, isPassedOn: wasPassedOn = false }: Partial<SlotState> = JSON.parse(job.options ?? '{}');
    const isJoined = wasPassedOn || (later.length > 0 && (await this.join(waiter, later)));
    // If `join` returned false, the waiter may already have a slot in the next line, so wake it. That case counts as
    // passed on even if `wake` returns false. Otherwise the next call of `#handle` would repeat the `join`, and could
    // put the waiter back into a line that it has left.
    const isPassedOn = isJoined || (await wake(waiter)) || later.length > 0;
    const isWoken = wasPassedOn && later.length === 0;
    if ((wasPassedOn || !isPassedOn) && !(await isWaiting(waiter, { sinceMs, isWoken }))) {
      await this.leave(waiter);
      // The waiter may have begun a new wait that relies on the tickets that `leave` has just removed. Wake the waiter,
      // so that it notices that they are gone.
      await wake(waiter);
      return RELEASE;
    }
    const delayMs = Math.min(CHECK_MAX_MS, Math.max(isPassedOn ? lines[0]!.checkMs : WAKE_AGAIN_MS, nowMs - sinceMs));
    const slot: SlotState = { sinceMs, isPassedOn };
    return Object.assign({ kind: 'release', delayMs } as const, { options: JSON.stringify(slot) });
  }

  #request<T>(send: () => Promise<T>): Promise<T> {
    return withTimeout(this.#context.env, REQUEST_TIMEOUT_MS, `request for queue ${this.#options.queue}`, send);
  }
}

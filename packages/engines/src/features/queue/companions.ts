/**
 * Companions are the internal queues that a worker serves beside its own, such as the timers of its schedules. Most are
 * never used, so a companion gets its own worker only once its queue has a job. Until then, it only adds one lookup to
 * each request of the coordinator's shared poller (`WaitLoop`).
 */
import { OwnContext, rejects } from '@quorate/patterns/base';
import type { DueAnswer } from '../../ports/due-work.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import type { Running } from '../../runtime/declarations.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { withoutAsyncContext } from '../../runtime/process/async-context.ts';
import { outsideAll } from '../../runtime/process/lock-scopes.ts';
import { boundary, checked } from '../../runtime/validation/arguments.ts';
import { type Companion, Companions } from '../queue-jobs/companion-queues.ts';
import { queueStoreOf } from '../queue-jobs/store.ts';
import { type QueueEmptyOptions, type QueueWorkOptions, workSettings } from './options.ts';
import { type QueueWorker, Worker } from './worker/worker.ts';

/**
 * How often a companion queue on standby is checked for jobs. The check is part of the `Coordinator`'s shared poll
 * (`WaitLoop`), which slows down when the process is idle. A shorter interval here would keep it from slowing down.
 */
const STANDBY_POLL_MS = 5000;

export type CompanionOptions = Pick<QueueWorkOptions, 'ttlMs' | 'pollMs'>;

/** Watches one companion queue, and starts a worker for it once it has a job. That worker runs until `stop()`. */
export class Standby {
  readonly #context: Context<unknown>;
  readonly #companion: Companion;
  readonly #options: CompanionOptions;
  #watch: Disposable | undefined;
  #worker: QueueWorker | undefined;
  #isStandingBy = true;

  constructor(context: Context<unknown>, companion: Companion, { ttlMs, pollMs }: CompanionOptions) {
    this.#context = context;
    this.#companion = companion;
    this.#options = { ttlMs, pollMs };
    const { standingBy } = context.state(Companions);
    standingBy.set(companion.queue, (standingBy.get(companion.queue) ?? new Set()).add(this));
    this.#lookAgain(true);
  }

  start(): void {
    if (!this.#leaveStandby() || this.#context.shutdown.phase !== 'open') return;
    const context = this.#context;
    const { queue: name, concurrentMax } = this.#companion;
    const common = workSettings(context.env, { ...this.#options, concurrentMax, keepMs: 0, whenPoisoned: 'skip' });
    const settings = { ...common, isInternal: true };
    const handler = { kind: 'outcome', run: this.#companion.handler() } as const;
    const config = { context, name, store: queueStoreOf(context), schema: undefined, handler, settings };
    this.#worker = withoutAsyncContext(() =>
      outsideAll(() => new Worker({ ...config, asyncContext: new OwnContext() })),
    );
  }

  async stop(): Promise<void> {
    this.#leaveStandby();
    await this.#worker?.stop();
  }

  async stopWhenEmpty(options: QueueEmptyOptions): Promise<void> {
    if (this.#isStandingBy && (await this.#hasJobs())) this.start();
    this.#leaveStandby();
    await this.#worker?.stopWhenEmpty(this.#companion.isRecurring === true ? {} : options);
  }

  /** Stops watching for the first job. Returns false if the companion had already left standby. */
  #leaveStandby(): boolean {
    if (!this.#isStandingBy) return false;
    this.#isStandingBy = false;
    this.#watch?.[Symbol.dispose]();
    const { standingBy } = this.#context.state(Companions);
    const all = standingBy.get(this.#companion.queue)!;
    all.delete(this);
    if (all.size === 0) standingBy.delete(this.#companion.queue);
    return true;
  }

  #lookAgain(isFirst: boolean): void {
    if (!this.#isStandingBy) return;
    const { env, waitLoop } = this.#context;
    const pollMs = this.#options.pollMs ?? STANDBY_POLL_MS;
    const since = env.clock.monotonic() - (isFirst ? pollMs : 0);
    const isDue = ({ dueInMs }: DueAnswer): boolean => dueInMs < Number.POSITIVE_INFINITY;
    const query = { kind: 'queue', name: this.#companion.queue } as const;
    this.#watch = waitLoop.watch(query, { pollMs, since, isDue }, (answer) => {
      if (answer !== undefined) this.start();
      else void this.#hasJobs().then((hasJobs) => (hasJobs ? this.start() : this.#lookAgain(false)));
    });
  }

  /**
   * Whether the companion queue has unfinished jobs. If the request fails, it resolves with false and reports nothing,
   * because the worker of the main queue already reports backend failures.
   */
  async #hasJobs(): Promise<boolean> {
    const { queue } = this.#companion;
    const count = () => queueStoreOf(this.#context).counts(queue, 1);
    const counts = await withTimeout(this.#context.env, REQUEST_TIMEOUT_MS, `request for queue ${queue}`, count).catch(
      () => undefined,
    );
    return counts !== undefined && counts.waiting + counts.delayed + counts.running > 0;
  }
}

const WORKER = boundary<QueueWorker>('worker', { stop: rejects(), stopWhenEmpty: rejects({ includeDelayed: true }) });

/** Returns a worker that also serves `companions`, for as long as `worker` runs. */
export function withCompanions(
  context: Context<unknown>,
  worker: QueueWorker & Running,
  companions: readonly Companion[],
  options: CompanionOptions,
): QueueWorker & Running {
  if (worker.stopping.aborted) return checked(worker, WORKER);
  const standbys = companions.map((companion) => new Standby(context, companion, options));
  const stopCompanions = (): Promise<unknown> => Promise.all(standbys.map((each) => each.stop()));
  worker.stopping.addEventListener('abort', () => void stopCompanions().catch(() => {}), { once: true });
  const stop = async (): Promise<void> => void (await Promise.all([worker.stop(), stopCompanions()]));
  const stopWhenEmpty = async (emptyOptions: QueueEmptyOptions = {}): Promise<void> => {
    try {
      // The companions are drained first, because they add jobs to the worker's queue.
      await Promise.all(standbys.map((each) => each.stopWhenEmpty(emptyOptions)));
      await worker.stopWhenEmpty(emptyOptions);
    } catch (error) {
      await stop();
      throw error;
    }
  };
  return checked({ stopping: worker.stopping, stop, stopWhenEmpty, [Symbol.asyncDispose]: stop }, WORKER);
}

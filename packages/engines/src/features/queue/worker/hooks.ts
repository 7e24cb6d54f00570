/**
 * Calls a worker's `onCompleted` and `onDeadLetter`, and the `Coordinator`'s `onFailed`, once the store has confirmed a
 * job's outcome.
 */
import type { AsyncLocalStorage } from 'node:async_hooks';
import { reasonOf } from '@quorate/patterns/base';
import type { QueueJobState, QueueOutcome, StoredQueueJob } from '../../../ports/queue-store.ts';
import { PendingSet } from '../../../runtime/async/pending-set.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import type { Attempt, WorkerConfig } from './attempt.ts';

// `asyncHooks` is undefined outside Node.js, as in a browser. There, a static import of `node:async_hooks` would make
// the whole package fail to load.
const asyncHooks = globalThis.process?.getBuiltinModule?.('node:async_hooks');
/** While code runs inside an `onCompleted` or `onDeadLetter` hook, this holds the attempt that the hook is for. */
const current: AsyncLocalStorage<unknown> | undefined = asyncHooks && new asyncHooks.AsyncLocalStorage();

/**
 * The property under which an `OutcomeHandler` attaches an error to its outcome, for the `onFailed` hook and the
 * statistics. It is set when a workflow run fails or becomes stuck.
 */
export const FINAL_ERROR: unique symbol = Symbol('final error');

/** The error as a stuck run stores it. Filters read that one, so it decides the group in the statistics. */
export const STORED_ERROR: unique symbol = Symbol('stored error');

export interface WithFinalError {
  readonly [STORED_ERROR]?: ErrorDetails;
  readonly [FINAL_ERROR]?: unknown;
}

export class Hooks<Tx> {
  /** The attempts whose hooks are running. A stopping worker waits for them. */
  readonly running: PendingSet<Attempt<Tx>> = new PendingSet();
  readonly #config: WorkerConfig<Tx>;
  readonly #onIdle: () => void;

  /** @param onIdle Called when the last running hook has ended. */
  constructor(config: WorkerConfig<Tx>, onIdle: () => void) {
    this.#config = config;
    this.#onIdle = onIdle;
  }

  /**
   * Whether the calling code may be inside a running hook. It must then not wait for the hooks, because it would wait
   * for itself.
   */
  get mayBeCaller(): boolean {
    return current === undefined ? this.running.size > 0 : this.running.has(current.getStore() as Attempt<Tx>);
  }

  /**
   * Calls the hooks that apply to a settled attempt, in the background.
   *
   * @param isApplied False if the store rejected the settlement. The job may still have ended through an earlier
   * request with the same settlement, or through the handler's transaction.
   */
  settled(attempt: Attempt<Tx>, outcome: QueueOutcome, isApplied: boolean): void {
    const { onCompleted, onDeadLetter } = this.#config.settings;
    const mayBeCompleted = outcome.kind === 'complete' || (attempt.mayBeCompleted && !isApplied);
    const reportsFailure =
      this.#config.context.hooks.hasOnFailed && (outcome.kind === 'fail' || FINAL_ERROR in outcome);
    if ((onCompleted && mayBeCompleted) || (onDeadLetter && outcome.kind === 'fail') || reportsFailure)
      this.#start(attempt, outcome, isApplied);
  }

  #start(attempt: Attempt<Tx>, outcome: QueueOutcome, isApplied: boolean): void {
    this.running.add(attempt);
    void this.#call(attempt, outcome, isApplied)
      .catch((error: unknown) => {
        const { context, name } = this.#config;
        const message = `a hook for job ${attempt.id} of queue ${name} failed: ${reasonOf(error)}`;
        context.warnings.once('QUORATE_QUEUE', message, {
          key: `hook ${name} ${reasonOf(error)}`,
          error,
          work: context.hooks.fieldsOf(attempt.describe()),
        });
      })
      .finally(() => {
        this.running.delete(attempt);
        if (this.running.size === 0) this.#onIdle();
      });
  }

  async #call(attempt: Attempt<Tx>, outcome: QueueOutcome, isApplied: boolean): Promise<void> {
    const { context, name, settings, asyncContext } = this.#config;
    // If a workflow run fails and the next run with its id begins immediately, the outcome is a release. The failure
    // must still be reported.
    if (outcome.kind === 'release' && FINAL_ERROR in outcome)
      return void (isApplied && context.hooks.failed(attempt.describe(), 'failed', outcome[FINAL_ERROR]));
    const ending = await this.#endingOf(attempt, outcome, isApplied);
    this.#reportFailure(attempt, outcome, ending?.state);
    const step = ending?.state === 'completed' ? 'onCompleted' : ending?.state === 'dead' ? 'onDeadLetter' : undefined;
    if (step === undefined || settings[step] === undefined) return;
    const job = {
      id: attempt.id,
      data: context.values.inspect(attempt.job.data),
      key: attempt.key,
      attempt: attempt.job.attempt,
    };
    const hook = (): unknown =>
      settings[step]!(job, step === 'onCompleted' ? context.values.inspect(ending!.result) : attempt.error);
    await context.handlers.run({ feature: 'queue', name, asyncContext, isAtLeastOnce: false }, (invoke) =>
      invoke(
        () => ({ ...attempt.describe(), step }),
        () => (current === undefined ? hook() : current.run(attempt, hook)),
      ),
    );
  }

  #reportFailure(
    attempt: Attempt<Tx>,
    outcome: QueueOutcome & WithFinalError,
    stored: QueueJobState | undefined,
  ): void {
    const { hooks, values } = this.#config.context;
    if (!hooks.hasOnFailed) return;
    if (outcome.kind === 'fail' && stored === 'dead') {
      const work = attempt.describe();
      const error = outcome[FINAL_ERROR] ?? attempt.error ?? new Error(values.inspectText(outcome.error));
      hooks.failed(work, work.kind === 'queue' ? 'dead' : 'stuck', error);
    } else if (
      outcome.kind === 'complete' &&
      FINAL_ERROR in outcome &&
      (stored === 'completed' || stored === 'cancelled')
    )
      hooks.failed(attempt.describe(), 'failed', outcome[FINAL_ERROR]);
  }

  /**
   * Returns the state in which an attempt has left its job, or undefined if that is unknown. It reads the job, unless
   * the store has applied a completion. An applied failure still needs the read, because the store cancels the job
   * instead of dead-lettering it if a cancellation had been requested.
   */
  async #endingOf(
    attempt: Attempt<Tx>,
    outcome: QueueOutcome,
    isApplied: boolean,
  ): Promise<Partial<StoredQueueJob> | undefined> {
    const { context, name, store } = this.#config;
    if (isApplied && outcome.kind === 'complete') return { state: 'completed', result: outcome.result };
    const [stored] = await withTimeout(context.env, REQUEST_TIMEOUT_MS, `request for queue ${name}`, () =>
      store.get(name, [attempt.job.id]),
    );
    if (isApplied) return { state: stored?.state === 'cancelled' ? 'cancelled' : 'dead' };
    if (stored !== undefined) return stored.attempt === attempt.job.attempt ? stored : undefined;
    // The job no longer exists, because a short retention period has already deleted it. Treat the job as completed
    // only if the handler has succeeded, and the handler's transaction may have stored the completion.
    return attempt.mayBeCompleted && outcome.kind === 'complete'
      ? { state: 'completed', result: outcome.result }
      : undefined;
  }
}

/** Calls a worker's `onCompleted` and `onDeadLetter`, once the store has confirmed the outcome. */
import type { AsyncLocalStorage } from 'node:async_hooks';
import { reasonOf } from '@quorate/patterns/base';
import type { QueueOutcome, StoredQueueJob } from '../../ports/queue-store.ts';
import { PendingSet } from '../../runtime/async/pending-set.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import type { Attempt, WorkerConfig } from './attempt.ts';

// Undefined where the module is missing, as in a browser. A static import would make the whole package fail to load.
const asyncHooks = globalThis.process?.getBuiltinModule?.('node:async_hooks');
/** The attempt whose hook the current code runs in. */
const current: AsyncLocalStorage<unknown> | undefined = asyncHooks && new asyncHooks.AsyncLocalStorage();

export class Hooks<Tx> {
  /** A worker that stops waits for these. */
  readonly running: PendingSet<Attempt<Tx>> = new PendingSet();
  readonly #config: WorkerConfig<Tx>;
  readonly #onIdle: () => void;

  /** @param onIdle Called when the last running hook has ended. */
  constructor(config: WorkerConfig<Tx>, onIdle: () => void) {
    this.#config = config;
    this.#onIdle = onIdle;
  }

  /** Whether the caller may be one of the running hooks, which would wait for itself if it awaited them. */
  get mayBeCaller(): boolean {
    return current === undefined ? this.running.size > 0 : this.running.has(current.getStore() as Attempt<Tx>);
  }

  /** @param isApplied False if the settlement was rejected. An earlier copy or a transaction may have ended the job. */
  settled(attempt: Attempt<Tx>, outcome: QueueOutcome, isApplied: boolean): void {
    const { onCompleted, onDeadLetter } = this.#config.settings;
    const mayBeCompleted = outcome.kind === 'complete' || (attempt.mayBeCompleted && !isApplied);
    if (!((onCompleted && mayBeCompleted) || (onDeadLetter && outcome.kind === 'fail'))) return;
    this.running.add(attempt);
    void this.#call(attempt, outcome, isApplied)
      .catch((error: unknown) => {
        const { context, name } = this.#config;
        const message = `a hook for job ${attempt.id} of queue ${name} failed: ${reasonOf(error)}`;
        context.warnings.once('QUORATE_QUEUE', message, { key: `hook ${name} ${reasonOf(error)}`, error });
      })
      .finally(() => {
        this.running.delete(attempt);
        if (this.running.size === 0) this.#onIdle();
      });
  }

  async #call(attempt: Attempt<Tx>, outcome: QueueOutcome, isApplied: boolean): Promise<void> {
    const { context, name, settings, asyncContext } = this.#config;
    const ending = await this.#endingOf(attempt, outcome, isApplied);
    const job = {
      id: attempt.id,
      data: context.values.inspect(attempt.job.data),
      key: attempt.key,
      attempt: attempt.job.attempt,
    };
    const hook = (): unknown => {
      if (ending?.state === 'completed') return settings.onCompleted?.(job, context.values.inspect(ending.result));
      return ending?.state === 'dead' ? settings.onDeadLetter?.(job, attempt.error) : undefined;
    };
    await context.handlers.run({ feature: 'queue', name, asyncContext, isAtLeastOnce: false }, (invoke) =>
      invoke(() => (current === undefined ? hook() : current.run(attempt, hook))),
    );
  }

  /** Only a confirmed completion needs no read: a job that fails is cancelled instead if that had been requested. */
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
    // Its retention is so short that it has been deleted already.
    return attempt.mayBeCompleted && outcome.kind === 'complete'
      ? { state: 'completed', result: outcome.result }
      : undefined;
  }
}

/** Calls a worker's `onCompleted` and `onDeadLetter`, once the store has confirmed the outcome. */
import { reasonOf } from '@quorate/patterns/base';
import type { QueueOutcome, StoredQueueJob } from '../../ports/queue-store.ts';
import { PendingSet } from '../../runtime/async/pending-set.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import type { Attempt, WorkerConfig } from './attempt.ts';
import { parsed } from './job.ts';

export class Hooks<Tx> {
  /** A worker that stops waits for these. */
  readonly running: PendingSet<Attempt<Tx>> = new PendingSet();
  readonly #config: WorkerConfig<Tx>;

  constructor(config: WorkerConfig<Tx>) {
    this.#config = config;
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
      .finally(() => this.running.delete(attempt));
  }

  async #call(attempt: Attempt<Tx>, outcome: QueueOutcome, isApplied: boolean): Promise<void> {
    const { context, name, settings, asyncContext } = this.#config;
    const ending = await this.#endingOf(attempt, outcome, isApplied);
    const job = {
      id: attempt.id,
      data: JSON.parse(attempt.job.data),
      key: attempt.job.key,
      attempt: attempt.job.attempt,
    };
    await context.handlers.run({ feature: 'queue', name, asyncContext, isAtLeastOnce: false }, (invoke) =>
      invoke(() => {
        if (ending?.state === 'completed') return settings.onCompleted?.(job, parsed(ending.result));
        return ending?.state === 'dead' ? settings.onDeadLetter?.(job, attempt.error) : undefined;
      }),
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

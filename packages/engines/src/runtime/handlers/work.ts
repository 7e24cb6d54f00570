/** What the coordinator's options `context`, `around` and `onFailed` receive and return. */

/** The values that the option `context` has returned where the work was added. Empty if there were none. */
export type WorkContext = Readonly<Record<string, unknown>>;

/** The feature that a piece of work belongs to. */
export type WorkKind = 'queue' | 'workflow' | 'stream' | 'outbox' | 'saga' | 'cron' | 'actor' | 'schedule';

/** One job or event of a batch. */
export interface WorkItem {
  /** The id of the job or event. */
  readonly id: string;
  /** The context that it was added with. */
  readonly context: WorkContext;
}

/** One call of a handler, as the option `around` receives it. */
export interface Work {
  /** The feature. Only `onFailed` receives a `schedule`, because a schedule has no handler. */
  readonly kind: WorkKind;
  /** The name of the queue, workflow, stream, outbox, saga, cron job or actor type. */
  readonly name: string;
  /**
   * The id by which the application knows the job, run, event, message, saga, actor or schedule. For a batch, that of
   * its first item. For a cron job, the scheduled time in ISO 8601.
   */
  readonly id: string;
  /** The step of a workflow or saga, the method of an actor, or a worker's `onCompleted` or `onDeadLetter`. */
  readonly step?: string | undefined;
  /** True for the compensation of `step`. */
  readonly isCompensation?: boolean | undefined;
  /** The consumer group, for a stream. */
  readonly group?: string | undefined;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /** The context of the call that added the work. It is empty for a batch, whose `items` each have their own. */
  readonly context: WorkContext;
  /** The jobs or events of a batch. */
  readonly items?: readonly WorkItem[] | undefined;
}

/** Work that has finally failed or needs an operator, as the option `onFailed` receives it. */
export interface FailedWork extends Omit<Work, 'items'> {
  /**
   * - `failed`: it has ended, like a failed run, a compensated saga or the last attempt of a cron job.
   * - `dead`: it has become a dead letter.
   * - `stuck`: it makes no progress until its cause is fixed, like a stuck run or a stopped partition.
   */
  readonly state: 'failed' | 'dead' | 'stuck';
  /** What was thrown. If that happened in another process, a copy with its name, message, code, stack and causes. */
  readonly error: unknown;
}

/** The options of a coordinator that apply to the work of all its features. */
export interface WorkOptions {
  /**
   * Returns the values to store with a job, run, event, message, saga, schedule or actor call, such as the tenant. It
   * is called synchronously by the method that adds the work, which rejects if this throws. The result is an object of
   * up to 4 KiB, or undefined. It is stored under the codec.
   *
   * Repeated or deduplicated calls keep the context of the first, and debounced ones that of the last. A signal does
   * not change the context of its run. An actor's alarm or message has that of the call whose handler has set or sent
   * it.
   *
   * @example
   * postgres(pool, { context: () => ({ tenant: store.getStore()?.tenant }) });
   */
  readonly context?: (() => object | undefined) | undefined;
  /**
   * Wraps every call of a handler. It must call `next` once and return its promise. It cannot change the handler's
   * result or hide its error. If it throws, or returns without calling `next`, the attempt fails and is retried.
   * That also holds after the handler has succeeded, because a transaction around it may have rolled back. It runs
   * inside the handler's span and time limit.
   *
   * @example
   * postgres(pool, { around: ({ id, context }, next) => store.run({ ...context, id }, next) });
   */
  readonly around?: ((work: Work, next: () => Promise<unknown>) => unknown) | undefined;
  /**
   * Called when work has finally failed or needs an operator, but not for an attempt that will be retried. If it throws
   * or rejects, its error becomes a warning. It runs without an async context, and `close()` waits for it.
   *
   * It also reports a consumer or trigger whose group is refused, a schedule that cannot start, and an actor's alarm or
   * message that has failed three times, all as `stuck`. A run that misses its `deadlineMs` counts as `failed`.
   * It does not report any other cancellation, or an error that an actor returns to its caller.
   *
   * @example
   * postgres(pool, { onFailed: ({ error, kind, name }) => Sentry.captureException(error, { tags: { kind, name } }) });
   */
  readonly onFailed?: ((failure: FailedWork) => unknown) | undefined;
}

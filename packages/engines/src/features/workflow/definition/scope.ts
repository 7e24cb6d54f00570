/** What a workflow function can do. */

import type { PointInTime } from '../../../runtime/validation/times.ts';
import type { StoredValue } from '../../../runtime/values/stored.ts';
import type { StreamReference } from '../../queue/producer/triggers.ts';
import type { JobOptionsFor } from '../../queue-jobs/job-options.ts';
import type { RateLimiter } from '../../rate-limit/rate-limiter.ts';
import type { StreamEvent } from '../../stream/events.ts';
import type { WorkflowContract } from './contract.ts';
import type {
  WorkflowChunkInput,
  WorkflowNameFor,
  WorkflowReplyInput,
  WorkflowSignals,
  WorkflowSignalValue,
} from './schemas.ts';

/** One attempt of a step. */
export interface WorkflowAttempt {
  /**
   * An idempotency key for other services, of 32 hexadecimal digits. It is the same in all attempts of this step, and
   * differs between steps.
   */
  readonly key: string;
  /** The number of this attempt, from 1. An attempt that a crash, a shutdown or an outage has ended does not count. */
  readonly attempt: number;
  /** Aborts when the step is cancelled, the worker shuts down, `runMaxMs` passes, or the worker loses the run. */
  readonly signal: AbortSignal;
}

/** What the callback of {@link WorkflowScope.step} receives. */
export interface WorkflowStepAttempt<Chunk = unknown> extends WorkflowAttempt {
  /**
   * Appends a value of up to 512 KiB to the run's output, which `workflow.output()` reads. The value is stored in the
   * background, but always before the step's result. After the attempt has ended, `emit()` has no effect.
   */
  readonly emit: { emit(value: Chunk): void }['emit'];
}

/** One attempt of a compensation. `T` is the result type of the call that it undoes. */
export interface WorkflowUndo<T = unknown> extends WorkflowAttempt {
  /** The `key` of the step to undo, or the id of the child's run. */
  readonly undoes: string;
  /** What the call returned. Undefined if it did not succeed, in which case it may or may not have had an effect. */
  readonly result: T | undefined;
}

/** Options for the retries and the time limit of a step. Set them for one step, or as defaults for a workflow. */
export interface WorkflowAttemptOptions {
  /** The number of failed attempts before the step throws. Default 3. For a compensation, the limit is always 20. */
  readonly attemptsMax?: number | undefined;
  /**
   * Returns the delay in milliseconds after the nth failure, counted from 1. By default it starts at about a second and
   * doubles up to five minutes.
   */
  readonly retryDelayMs?: ((failures: number, error: unknown) => number) | undefined;
  /** After this many milliseconds, an attempt fails and its `signal` aborts. Default 900,000 (15 minutes). */
  readonly runMaxMs?: number | undefined;
}

/** What {@link WorkflowScope.child} needs of a workflow. Pass a result of `shared.workflow()`, or a contract. */
export interface WorkflowReference<I = unknown, R = unknown> {
  /** The name of the workflow. */
  readonly name: string;
  /** The version that the child starts with. Without it, the child gets the newest. */
  readonly version?: number;
  /** Declared only so that TypeScript can infer the type of the input. */
  start(id: string, input: I): Promise<boolean>;
  /** Declared only so that TypeScript can infer the type of the result. */
  result(id: string): Promise<R>;
}

/** Options that every call accepts, such as `wf.step()` or `wf.sleep()`. */
export interface WorkflowCallOptions {
  /**
   * Lets the call run even if the run was cancelled, its function has ended, or its branch has lost a race. Set it on
   * the calls in `catch` and `finally` blocks. Default false.
   */
  readonly cleanup?: boolean | undefined;
}

/**
 * Rate and concurrency limits on the attempts of a step or transaction. They do not apply to its compensation. A step
 * that waits for a limit uses no attempt and no worker. An attempt that exceeds `runMaxMs` loses its permit even if its
 * callback is still running, so stop when `signal` aborts.
 */
export interface WorkflowLimitOptions {
  /** A rate limiter from `shared.limit()`. Each attempt of the step consumes `amount` of it. */
  readonly rateLimit?: RateLimiter | undefined;
  /**
   * The cost of one attempt in `rateLimit`, such as a number of tokens. Above the limit's capacity, the step fails.
   * Steps of a similar cost alternate, and cheap ones can overtake an expensive one. Default 1.
   */
  readonly amount?: number | undefined;
  /**
   * Steps with the same key share one `concurrentMax`, across all workflows. Without a key, the limit is shared by the
   * steps with the same name in the same workflow.
   */
  readonly concurrencyKey?: string | undefined;
  /**
   * How many steps that share the limit may run at once in all workers, from 1 to 100. Default 1 with `concurrencyKey`.
   */
  readonly concurrentMax?: number | undefined;
}

/** Options of {@link WorkflowScope.step}. */
export interface WorkflowStepOptions<T = unknown>
  extends WorkflowCallOptions,
    WorkflowAttemptOptions,
    WorkflowLimitOptions {
  /** Undoes the step if the run fails or is cancelled. It may be called for a step that has had no effect. */
  readonly compensate?: ((undo: WorkflowUndo<T>) => unknown) | undefined;
}

/** Options of {@link WorkflowScope.transaction}. */
export interface WorkflowTransactionOptions<Tx = never, T = unknown>
  extends WorkflowCallOptions,
    WorkflowAttemptOptions,
    WorkflowLimitOptions {
  /** Undoes the committed transaction if the run fails or is cancelled. Its writes in `tx` happen exactly once. */
  readonly compensate?: ((tx: Tx, undo: WorkflowUndo<T> & { readonly result: T }) => unknown) | undefined;
}

/** Options of {@link WorkflowScope.child}. */
export interface WorkflowChildOptions<T = unknown> extends WorkflowCallOptions, JobOptionsFor<'child'> {
  /** Tags for the child, as in `start()`. A child does not inherit the tags of its parent. */
  readonly tags?: readonly string[] | undefined;
  /** Cancels the child if it has not finished this many milliseconds after it was due. Unlimited by default. */
  readonly deadlineMs?: number | undefined;
  /** Undoes a completed child if this run fails or is cancelled. A child that fails compensates its own steps. */
  readonly compensate?: ((undo: WorkflowUndo<T> & { readonly result: T }) => unknown) | undefined;
}

/** Options of {@link WorkflowScope.receive}. */
export interface WorkflowReceiveOptions extends WorkflowCallOptions {
  /** Resolves with undefined if no signal has arrived after this many milliseconds. Unlimited by default. */
  readonly timeoutMs?: number | undefined;
}

/** Options of {@link WorkflowScope.waitFor}. `E` is the type of an event's `body`. */
export interface WorkflowWaitOptions<E = unknown> extends WorkflowCallOptions {
  /** The key of the event. */
  readonly key: string;
  /**
   * Returns whether an event of that key matches. It must be synchronous, and have no effects. By default all match.
   */
  readonly when?: ((event: StreamEvent<E>) => unknown) | undefined;
  /** Resolves with undefined if no event has matched after this many milliseconds. Unlimited by default. */
  readonly timeoutMs?: number | undefined;
}

/** A request that a run has received. Only the first reply counts. A run can reply even after it was cancelled. */
export interface WorkflowRequest<T = unknown, Reply = unknown> {
  /** What the caller has sent. */
  readonly value: T;
  /** Resolves the caller's `request()` with a value of up to 512 KiB. */
  reply(value: Reply): Promise<void>;
  /** Rejects the caller's `request()`, with this error as the `cause`. The run continues. */
  reject(error: unknown): Promise<void>;
}

/**
 * The first argument of a workflow function. The function runs again from the top whenever its run resumes, and these
 * methods then return what they returned before. The function must therefore await only these methods, and must read
 * changing data only inside steps. Several calls may use the same name, for example in a loop. `S` describes the
 * workflow's signals, requests and output, and `In` is the type of its input.
 *
 * A call returns or throws a stored copy of its result or error, even when it runs for the first time. An error keeps
 * its `name`, `message`, `stack`, `cause` and plain fields, but not its class.
 */
export interface WorkflowScope<Tx = never, S = WorkflowSignals, In = unknown> {
  /** Exists only for the compiler. It lets you pass a `wf` with typed signals to a function that accepts any `wf`. */
  readonly '~names'?: { readonly [Name in keyof S]-?: unknown };
  /** The id of the run. */
  readonly id: string;
  /**
   * Runs `work` at least once, and records its result. If `work` throws, it is retried, unless the error has
   * `retryable: false`.
   */
  step<T>(
    name: string,
    work: (attempt: WorkflowStepAttempt<WorkflowChunkInput<S>>) => T | PromiseLike<T>,
    options?: WorkflowStepOptions<StoredValue<T>>,
  ): Promise<StoredValue<T>>;
  /**
   * Runs `work` in a transaction that also records its result, so that its writes take effect exactly once. Needs a
   * SQL backend. On SQLite, `work` must be synchronous.
   */
  transaction<T>(
    name: string,
    work: (tx: Tx, attempt: WorkflowAttempt) => T | PromiseLike<T>,
    options?: WorkflowTransactionOptions<Tx, StoredValue<T>>,
  ): Promise<StoredValue<T>>;
  /**
   * Sets the `progress` that `get()` returns, to a value of up to 16 KiB. It is stored in the background, and takes no
   * journal entry. Unlike the other methods, it may also be called inside a step.
   */
  progress(value: unknown): void;
  /** Waits for `ms` milliseconds. The run uses no worker meanwhile. */
  sleep(name: string, ms: number, options?: WorkflowCallOptions): Promise<void>;
  /** Waits until `time`, a `Date` or milliseconds since the Unix epoch. A time in the past is allowed. */
  sleepUntil(name: string, time: PointInTime | number, options?: WorkflowCallOptions): Promise<void>;
  /**
   * Returns the time at which the run's latest call ended, so the result is the same in every replay. Before any call
   * has ended, it returns the time at which the function began. Inside a step, it returns the current time. The time is
   * in milliseconds since the Unix epoch, on the backend's clock.
   */
  now(): number;
  /**
   * True until the function has reacted to the last outcome that was recorded earlier, and false inside a step. Use it
   * only to drop repeated log lines. A crash can then lose a line. The calls of the function must not depend on it.
   *
   * @example
   * if (!wf.isReplaying) logger.info('waiting for approval');
   */
  readonly isReplaying: boolean;
  /** Like `Math.random()`, but the same in every replay. Inside a step, it is new in each attempt. Not for secrets. */
  random(): number;
  /**
   * Guards new or changed calls, as an alternative to raising `version`. Returns false for a run that had passed this
   * place before the code was changed, and true for all others. A run always gets the same result for a name.
   *
   * @example
   * if (wf.patched('check fraud')) await wf.step('check fraud', checkFraud);
   */
  patched(name: string): boolean;
  /**
   * Restarts the run from the top, with the newest version and an empty journal. The function must return the result of
   * this call. The run keeps its id and the signals that it has not received. The earlier calls can no longer be
   * compensated. Each restart copies all unreceived signals. If hundreds of them may be waiting, receive several before
   * each restart.
   *
   * @example
   * return wf.restart({ month: month + 1 });
   */
  restart(input: In): Promise<never>;
  /** Waits for the next request with this name. The function must `reply()` to it, or `reject()` it. */
  request<T = unknown, Reply = unknown, Name extends keyof S & string = keyof S & string>(
    name: Name & WorkflowNameFor<S, NoInfer<T>, NoInfer<Reply>>,
    options?: WorkflowCallOptions & { readonly timeoutMs?: undefined },
  ): Promise<WorkflowRequest<WorkflowSignalValue<S, Name, T>, WorkflowReplyInput<S, Name, Reply>>>;
  /** Waits for the next request with this name, or returns undefined after `timeoutMs`. */
  request<T = unknown, Reply = unknown, Name extends keyof S & string = keyof S & string>(
    name: Name & WorkflowNameFor<S, NoInfer<T>, NoInfer<Reply>>,
    options: WorkflowReceiveOptions,
  ): Promise<WorkflowRequest<WorkflowSignalValue<S, Name, T>, WorkflowReplyInput<S, Name, Reply>> | undefined>;
  /** Waits for the next signal with this name, and returns its value. A signal that arrived earlier is kept. */
  receive<T = unknown, Name extends keyof S & string = keyof S & string>(
    name: Name & WorkflowNameFor<S, NoInfer<T>>,
    options?: WorkflowCallOptions & { readonly timeoutMs?: undefined },
  ): Promise<WorkflowSignalValue<S, Name, T>>;
  /** Waits for the next signal with this name, and returns its value, or undefined after `timeoutMs`. */
  receive<T = unknown, Name extends keyof S & string = keyof S & string>(
    name: Name & WorkflowNameFor<S, NoInfer<T>>,
    options: WorkflowReceiveOptions,
  ): Promise<WorkflowSignalValue<S, Name, T> | undefined>;
  /**
   * Waits for the first event in `stream` that has `options.key` and passes `options.when`. Every event since the run
   * was started or triggered counts, even one from before this call. It skips the events that the run had received
   * before this call. Only calls with different names that wait at the same time can get the same event. The run uses
   * no worker while it waits.
   *
   * @example
   * const event = await wf.waitFor('delivery', parcels, { key: tracking, when: ({ body }) => body.delivered });
   */
  waitFor<E>(
    name: string,
    stream: StreamReference<E>,
    options: WorkflowWaitOptions<E> & { readonly timeoutMs?: undefined },
  ): Promise<StreamEvent<StoredValue<E>>>;
  /** Returns the first matching event of a key, or undefined after `timeoutMs`. */
  waitFor<E>(
    name: string,
    stream: StreamReference<E>,
    options: WorkflowWaitOptions<E>,
  ): Promise<StreamEvent<StoredValue<E>> | undefined>;
  /**
   * Starts a child run of `workflow`, and returns the child's result or throws its error. `workflow` needs a worker of
   * its own. The child's id is `<parent workflow>/<parent id>/<name>`. The second call with the same name appends `~2`.
   * If the child exceeds `options.deadlineMs`, this call throws an `AbortError`.
   */
  child<I, R>(
    name: string,
    workflow: WorkflowReference<I, R> | WorkflowContract<I, R, unknown, unknown, unknown>,
    input: NoInfer<I>,
    options?: WorkflowChildOptions<R>,
  ): Promise<R>;
  /**
   * Waits for the first of `members` to finish, and returns its result or throws its error. The other members are
   * cancelled. A member is the promise of a call, or a function that makes its calls through the `wf` that it is
   * passed.
   *
   * @example
   * const quote = await wf.race([wf.step('ask supplier', ask), wf.sleep('patience', 5000)]);
   */
  race<const Members extends readonly (AnyPromise | ((wf: WorkflowScope<Tx, S, In>) => unknown))[]>(
    members: Members,
  ): Promise<ResultOf<Members[number]>>;
}

/**
 * Matches any promise, without naming a result type. If `race()` accepted `Promise<unknown>` instead, TypeScript would
 * infer the result type `unknown` for a member that ends in `.then()`.
 */
type AnyPromise = Pick<Promise<unknown>, typeof Symbol.toStringTag>;

type ResultOf<Member> = Member extends (wf: never) => infer Result ? Awaited<Result> : Awaited<Member>;

/** The code of a workflow. `I` is the type of its input, and `R` that of its result. */
export type WorkflowFunction<I = unknown, R = unknown, Tx = never, S = WorkflowSignals, In = unknown> = (
  wf: WorkflowScope<Tx, S, In>,
  input: I,
) => Promise<R>;

/** The options of workflows, with their defaults and limits. */

import { VERSION_MAX } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import type { WhenUsedOptions } from '../../../runtime/identity.ts';
import {
  checkAbove,
  checkFrom,
  checkFunction,
  checkInteger,
  checkName,
  type Names,
} from '../../../runtime/validation/arguments.ts';
import type { QueueResultOptions, QueueWorkOptions } from '../../queue/options.ts';
import type { JobOptionsFor } from '../../queue-jobs/job-options.ts';
import type { QueueSchema } from '../../queue-jobs/schema.ts';
import { checkLimit } from '../../rate-limit/rate-limiter.ts';
import { checkSize } from '../../semaphore/semaphore.ts';
import { type CheckedSchemas, checkSchemas, checkWorkflowName, type WorkflowSchemas } from './contract.ts';
import { DEFAULT_LIMITS } from './limits.ts';
import type { WorkflowRunState } from './run-state.ts';
import type { WorkflowSignals } from './schemas.ts';
import type { WorkflowAttemptOptions, WorkflowFunction, WorkflowLimitOptions } from './scope.ts';

/** Options of `shared.workflow()`. */
export interface WorkflowOptions<Tx = never, S = WorkflowSignals, In = unknown, I = In> extends WorkflowAttemptOptions {
  /**
   * A Standard Schema for the input. `start()` rejects an invalid input, and the function gets the schema's output. The
   * schema applies only to the current `version`. A run of an earlier version that has not begun gets its input as it
   * was passed.
   */
  readonly schema?: QueueSchema<In, I> | undefined;
  /** A Standard Schema for each signal and request, by name. Other names are then refused, and do not compile. */
  readonly signals?: S | undefined;
  /**
   * What happens if the function throws. With `compensate`, the default, the compensations run and the run fails. With
   * `stuck`, the run waits for `redrive()` or `cancel()`.
   */
  readonly whenFailed?: 'compensate' | 'stuck' | undefined;
  /** The version of the function. Raise it when you add, remove, rename or reorder calls. Default 1. */
  readonly version?: number | undefined;
  /**
   * The functions of earlier versions, by version number. They execute the unfinished runs that started with those
   * versions. A parameter without a type annotation gets its type from the current version.
   */
  readonly before?:
    | NoInfer<Readonly<Record<number, WorkflowFunction<I, unknown, Tx, S, In> | CallableFunction>>>
    | undefined;
  /**
   * Lets runs that began under an earlier release of Quorate continue, even though this release may deliver their call
   * results or signals in a different order. Set it only when the error of a stuck run suggests it. Default false.
   */
  readonly acceptsNewOrder?: boolean | undefined;
  /**
   * The most journal entries that a run may have. A run that exceeds this limit becomes stuck, and a warning is emitted
   * at half of it. A run accepts at most `entriesMax / 2` signals. Default 25,000.
   */
  readonly entriesMax?: number | undefined;
  /** Like `entriesMax`, but limits the total size of the entries and signals as JSON. Default 32 MiB. */
  readonly sizeMaxBytes?: number | undefined;
  /** The number of shards, which spread the runs over the nodes of a Redis Cluster. See a queue's option `shards`. */
  readonly shards?: number | undefined;
  /** How much output a run keeps, in bytes. Beyond that, the oldest is dropped. At least 1,024. Default 16 MiB. */
  readonly outputMaxBytes?: number | undefined;
  /** The timeout of each request of `start()`, `signal()` and the other calls, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number | undefined;
}

/** Options of `shared.workflow(contract)`, which returns a client and takes no workflow function. */
export type WorkflowClientOptions = Pick<WorkflowOptions, 'shards' | 'timeoutMs'>;

/** Options of {@link Workflow.start}. With a `key`, runs are ordered or limited like the jobs of a queue. */
export interface WorkflowStartOptions<Tx = never> extends JobOptionsFor<'start'> {
  /** Up to 16 names by which `find()` and the other filters select the run. They are stored as plain text. */
  readonly tags?: readonly string[] | undefined;
  /** Cancels the run if it has not finished this many milliseconds after it was due. Unlimited by default. */
  readonly deadlineMs?: number | undefined;
  /** An open transaction of the application. The run starts only if the transaction commits. */
  readonly tx?: Tx | undefined;
}

/** Options of {@link WorkflowRuns.signal}. */
export interface WorkflowSignalOptions<Tx = never, IfRunning extends boolean = boolean, I = unknown>
  extends WhenUsedOptions {
  /**
   * Deduplicates signals. Of the signals with the same name and `dedupeKey`, a run receives only the first. A repeat
   * with a different value is refused.
   */
  readonly dedupeKey?: string | undefined;
  /**
   * Drops the signal if the run does not exist or its function has ended. The call then resolves with false, and
   * otherwise with true. With `tx` it resolves with undefined, because a worker decides after the commit.
   */
  readonly ifRunning?: IfRunning | undefined;
  /**
   * The input with which to start a run if no unfinished run has the id. Pass null for a workflow without input. If a
   * run completes before it has received all signals that were sent with this option, a new run is started for them.
   *
   * The new run replaces a completed, cancelled or terminated one. A failed run is never replaced: the signal waits
   * until that run is redriven, cancelled or deleted.
   */
  readonly startWith?: (unknown extends I ? I : undefined extends I ? Exclude<I, void> | null : I) | undefined;
  /** With `startWith`: the tags of the new run. A run that replaces another keeps the tags of that one. */
  readonly tags?: readonly string[] | undefined;
  /** An open transaction of the application. A worker delivers the signal after the transaction has committed. */
  readonly tx?: Tx | undefined;
}

/** Options of {@link WorkflowRuns.request}. */
export interface WorkflowRequestOptions extends QueueResultOptions, WhenUsedOptions {
  /**
   * Deduplicates requests. Of the requests with the same name and `dedupeKey`, a run receives only the first. For seven
   * days, repeats get the first request's reply.
   */
  readonly dedupeKey?: string | undefined;
}

/** Options of {@link WorkflowRuns.redrive}. */
export interface WorkflowRedriveOptions {
  /**
   * The name of a call to repeat, together with all later calls. They get new idempotency keys. For a name that is used
   * several times, add the occurrence, as in `name#2`.
   */
  readonly fromStep?: string | undefined;
  /** If set, the run is redriven only if it is in this state. */
  readonly state?: WorkflowRunState | undefined;
  /**
   * Whether to keep or repeat the calls whose effects may have been undone, for example by a compensation. If the run
   * has any and this option is not set, the redrive is refused. A signal or an event that was received after a
   * compensated call is delivered again with `keep`. With `repeat`, the run waits for a new one.
   */
  readonly afterUndone?: 'keep' | 'repeat' | undefined;
  /** With `failed`, every failed call runs again, even if the function has handled its failure. */
  readonly calls?: 'failed' | undefined;
  /**
   * Redrives the run although a later run with its ordered key has completed, has begun or is next in line. The run can
   * then overwrite that run's work. Default false, which refuses such a redrive.
   */
  readonly outOfOrder?: boolean | undefined;
}

/** Options of {@link Workflow.work}. */
export interface WorkflowWorkOptions extends Pick<QueueWorkOptions, 'ttlMs' | 'pollMs' | 'signal'> {
  /** How many runs this worker executes at once, up to 10,000. Runs that wait do not count. Default 10. */
  readonly concurrentMax?: number | undefined;
  /**
   * How long finished runs are kept, in milliseconds. After that, their ids can be used again. At least a minute.
   * Default 30 days. A longer period is stored with the workflow, and then also applies to workers that do not set this
   * option. A child is kept as long as its parent, unless both have completed. A stuck run is kept indefinitely.
   */
  readonly keepMs?: number | undefined;
}

export const SIGNAL_OPTIONS: Names<Omit<WorkflowSignalOptions, 'tx'>> = {
  dedupeKey: true,
  whenUsed: true,
  ifRunning: true,
  startWith: true,
  tags: true,
};

export const ATTEMPT_OPTIONS: Names<WorkflowAttemptOptions> = { attemptsMax: true, retryDelayMs: true, runMaxMs: true };

const OUTPUT_MAX_BYTES = 16 * 2 ** 20;

/** The validated arguments of `shared.workflow()`. */
export interface Definition extends CheckedSchemas {
  readonly context: Context<unknown>;
  readonly name: string;
  readonly version: number;
  readonly functions: ReadonlyMap<number, WorkflowFunction<never, unknown, unknown>>;
  readonly attempts: WorkflowAttemptOptions;
  readonly whenFailed: 'compensate' | 'stuck';
  readonly acceptsNewOrder: boolean;
  readonly entriesMax: number;
  readonly sizeMaxBytes: number;
  readonly outputMaxBytes: number;
}

export function definitionOf(
  context: Context<unknown>,
  name: string,
  run: WorkflowFunction<never, unknown, unknown>,
  options: WorkflowOptions<unknown> & WorkflowSchemas,
): Definition {
  checkFunction('the workflow', run);
  const version = checkInteger('version', options.version ?? 1, 1, VERSION_MAX);
  const functions = new Map([[version, run]]);
  for (const [number, earlier] of Object.entries(options.before ?? {})) {
    checkFunction(`before[${number}]`, earlier);
    if (functions.has(Number(number))) throw invalid(`before has the current version, ${version}: raise version`);
    functions.set(checkInteger('a version number in before', Number(number), 1, VERSION_MAX), earlier as typeof run);
  }
  const { whenFailed = 'compensate', acceptsNewOrder = false } = options;
  if (typeof acceptsNewOrder !== 'boolean')
    throw invalid(`acceptsNewOrder must be true or false, not ${shown(acceptsNewOrder)}`);
  if (whenFailed !== 'compensate' && whenFailed !== 'stuck')
    throw invalid(`whenFailed must be "compensate" or "stuck", not ${shown(whenFailed)}`);
  return {
    context,
    name: checkWorkflowName(name),
    version,
    functions,
    attempts: checkAttempts(options),
    ...checkSchemas(options),
    whenFailed,
    acceptsNewOrder,
    entriesMax: checkInteger('entriesMax', options.entriesMax ?? DEFAULT_LIMITS.entriesMax, 1),
    sizeMaxBytes: checkInteger('sizeMaxBytes', options.sizeMaxBytes ?? DEFAULT_LIMITS.sizeMaxBytes, 1),
    outputMaxBytes: checkInteger('outputMaxBytes', options.outputMaxBytes ?? OUTPUT_MAX_BYTES, 1024),
  };
}

export function checkAttempts(options: WorkflowAttemptOptions): WorkflowAttemptOptions {
  const { attemptsMax, retryDelayMs, runMaxMs } = options;
  if (attemptsMax !== undefined) checkInteger('attemptsMax', attemptsMax, 1);
  if (retryDelayMs !== undefined) checkFunction('retryDelayMs', retryDelayMs);
  if (runMaxMs !== undefined) checkAbove('runMaxMs', runMaxMs, 0);
  return { attemptsMax, retryDelayMs, runMaxMs };
}

export const LIMIT_OPTIONS = { rateLimit: true, amount: true, concurrencyKey: true, concurrentMax: true } as const;

/** Validates the limit options of a step, and applies their defaults. Returns undefined if the step has no limits. */
export function checkLimits(options: WorkflowLimitOptions): WorkflowLimitOptions | undefined {
  const { amount, concurrencyKey, concurrentMax } = options;
  if (options.rateLimit !== undefined) checkLimit(options.rateLimit, 'rateLimit');
  else if (amount !== undefined) throw invalid('amount is the cost of a step in its rateLimit: set that too');
  const rateLimit = amount !== undefined && checkFrom('amount', amount, 0) === 0 ? undefined : options.rateLimit;
  if (rateLimit === undefined && concurrencyKey === undefined && concurrentMax === undefined) return undefined;
  if (concurrencyKey !== undefined) checkName(concurrencyKey, 'concurrencyKey');
  if (concurrentMax !== undefined) checkSize('concurrentMax', concurrentMax);
  return {
    rateLimit,
    amount,
    concurrencyKey,
    concurrentMax: concurrentMax ?? (concurrencyKey === undefined ? undefined : 1),
  };
}

/**
 * Publishes each kind of operation on a `TracingChannel` of `node:diagnostics_channel`. Without subscribers, the cost
 * is one check.
 */
import type { TracingChannel } from 'node:diagnostics_channel';

/**
 * The fields of each kind of operation, as published on the tracing channel `quorate:<kind>` of
 * `node:diagnostics_channel`. Quorate's metrics and spans are built from these channels.
 *
 * @example
 * subscribe('tracing:quorate:once:error', (message) => {
 *   const { name, error } = message as OperationCall<'once'>;
 *   console.error(`${name} has failed`, error);
 * });
 */
export interface OperationDetails {
  /**
   * Acquiring a lock, including those behind other features. The result is the handle, or undefined if `tryAcquire`
   * found the lock held.
   */
  'lock.take': { readonly waits: boolean };
  /** Holding a lock, from acquisition to release. Fails if the lock was lost. */
  'lock.hold': { readonly token: bigint };
  /**
   * A call of `once`, or an idempotent request. Both fields are set at the end. `isRepeated`: a stored result was
   * returned. `isPutOff`: the response invited a retry, and nothing was stored.
   */
  once: { isRepeated: boolean; isPutOff?: boolean };
  /**
   * One attempt of a cron job. `isInterrupted` is set at the end if it rejected after being asked to stop; it then
   * runs again, and the attempt does not count.
   */
  'job.run': { readonly scheduledAt: Date; readonly attempt: number; isInterrupted?: boolean };
  /** The part of a cron job's attempt that exceeds `warnAfterMs`. */
  'job.stall': { readonly scheduledAt: Date; readonly attempt: number };
  /** The part of a saga step or compensation that exceeds `warnAfterMs`. */
  'saga.stall': { readonly step: string; readonly direction: 'forward' | 'back'; readonly key: string };
  /** One attempt to deliver an outbox message. */
  'outbox.deliver': { readonly id: string; readonly key: string; readonly attempt: number };
  /** Adding `count` jobs to a queue. What a `start` subscriber writes into `traceContext` is stored with them. */
  'queue.add': { readonly count: number; readonly traceContext: Record<string, string> };
  /**
   * One attempt of a job in a queue, with the `traceContext` of its `queue.add`. `isInterrupted` is set at the end if
   * it rejected after a shutdown or a cancellation. For a workflow it is one claim of a run, and `id` is the run's.
   */
  'queue.run': {
    readonly id: string;
    readonly key: string | undefined;
    readonly attempt: number;
    readonly traceContext?: Readonly<Record<string, string>> | undefined;
    isInterrupted?: boolean;
  };
  /** One call of a batch handler, for `count` jobs. Each of them also has a `queue.run`. */
  'queue.batch': {
    readonly count: number;
    readonly traceContexts: readonly Readonly<Record<string, string>>[];
    isInterrupted?: boolean;
  };
  /** One attempt to start the job or run for a time of the schedule `id`. Its name is that of the queue. */
  'schedule.start': { readonly id: string; readonly scheduledAt: Date };
  /** A time of the schedule `id` has started nothing. It ends immediately. */
  'schedule.skip': { readonly id: string; readonly scheduledAt: Date; readonly outcome: 'skipped' | 'missed' };
  /** Appending `count` events to a stream. What a `start` subscriber writes into `traceContext` is stored with them. */
  'stream.append': { readonly count: number; readonly traceContext: Record<string, string> };
  /**
   * One call of a consumer's handler, for `count` events. A batch has the `traceContexts` of all, and its other fields
   * describe the first. `isInterrupted` is set at the end if it rejected after a shutdown or the loss of its partition.
   */
  'stream.consume': {
    readonly group: string;
    readonly id: string;
    readonly partition: number;
    readonly position: number;
    readonly count: number;
    readonly attempt: number;
    readonly traceContext?: Readonly<Record<string, string>> | undefined;
    readonly traceContexts?: readonly Readonly<Record<string, string>>[] | undefined;
    isInterrupted?: boolean;
  };
  /** One attempt of a saga step or compensation. `key` is the step's idempotency key. */
  'saga.step': {
    readonly step: string;
    readonly direction: 'forward' | 'back';
    readonly key: string;
    readonly attempt: number;
  };
  /**
   * One attempt of a workflow's step, transaction or compensation, inside the `queue.run` of its run. `isInterrupted`
   * is set at the end if it rejected after a shutdown or a cancellation.
   */
  'workflow.step': {
    readonly id: string;
    readonly step: string;
    readonly type: string;
    readonly attempt: number;
    isInterrupted?: boolean;
  };
  /** A step has begun to wait for its `rateLimit` or `concurrentMax`. It ends immediately. */
  'workflow.wait': { readonly id: string; readonly step: string };
  /** A `wf.waitFor()` has found no event, and begins to wait. It ends immediately. */
  'workflow.waitFor': { readonly id: string; readonly step: string; readonly stream: string };
  /** Storing `count` chunks of a run's output. */
  'workflow.output': { readonly id: string; readonly count: number };
  /** The end of a workflow's run. It fails if the run has, and `isInterrupted` says that it was cancelled. */
  'workflow.end': { readonly id: string; readonly isInterrupted: boolean };
  /** A workflow's run has become stuck. It fails immediately. */
  'workflow.stuck': { readonly id: string };
  /** A workflow's run has called `wf.restart()`. It ends immediately. */
  'workflow.restart': { readonly id: string };
  /** A call of `request()`, until it has the reply. */
  'workflow.request': { readonly id: string; readonly request: string };
  /** Acquiring from a rate limiter. */
  'limit.take': { readonly amount: number; readonly waits: boolean };
  /** Loading a value into a cache. */
  'cache.fill': { readonly key: string };
  /**
   * A call of an actor, including its retries. What a `start` subscriber writes into `traceContext` travels with it.
   */
  'actor.call': { readonly id: string; readonly method: string; readonly traceContext: Record<string, string> };
  /**
   * One run of an actor's handler, with the `traceContext` of its call or message. What a `start` subscriber writes
   * into `sendContext` travels with the messages that the handler sends.
   */
  'actor.run': {
    readonly id: string;
    readonly method: string;
    readonly traceContext?: Readonly<Record<string, string>> | undefined;
    readonly sendContext: Record<string, string>;
  };
  /** One request that stores the changes of this many actors. Its name is that of the group. */
  'actor.commit': { readonly actors: number };
}

/** The kinds of operation that are traced. */
export type OperationKind = keyof OperationDetails;

/** The message that subscribers of a tracing channel receive. `result` or `error` is set when the operation ends. */
export type OperationCall<Kind extends OperationKind = OperationKind> = OperationDetails[Kind] & {
  /** The name of the backend, such as `postgres`. */
  readonly engine: string;
  /** The name of the lock, cron job, queue, outbox, saga, limit or cache. For `once`, the key. */
  readonly name: string;
  readonly result?: unknown;
  readonly error?: unknown;
  /**
   * A `start` subscriber may set this to run the operation in an async context. It must return the result of `work`.
   */
  within?: <T>(work: () => T) => T;
};

export const OPERATION_KINDS: readonly OperationKind[] = [
  'lock.take',
  'lock.hold',
  'once',
  'job.run',
  'outbox.deliver',
  'queue.add',
  'queue.run',
  'queue.batch',
  'schedule.start',
  'schedule.skip',
  'stream.append',
  'stream.consume',
  'saga.step',
  'workflow.step',
  'workflow.wait',
  'workflow.waitFor',
  'workflow.output',
  'workflow.end',
  'workflow.stuck',
  'workflow.restart',
  'workflow.request',
  'limit.take',
  'cache.fill',
  'actor.call',
  'actor.run',
  'actor.commit',
  'job.stall',
  'saga.stall',
];

/** Both type arguments are the same, because versions of `@types/node` differ in their order. */
type Channel<Kind extends OperationKind> = TracingChannel<OperationCall<Kind>, OperationCall<Kind>>;

/** Undefined in runtimes without this module, such as browsers. A static import would fail there. */
export function channelOf<Kind extends OperationKind>(kind: Kind): Channel<Kind> | undefined {
  const module = globalThis.process?.getBuiltinModule?.('node:diagnostics_channel');
  return module?.tracingChannel(`quorate:${kind}`) as Channel<Kind> | undefined;
}

export class Operation<Kind extends OperationKind> {
  readonly #channel: Channel<Kind> | undefined;

  constructor(kind: Kind) {
    this.#channel = channelOf(kind);
  }

  /** Check this first, to avoid building a message that has no subscriber. */
  get isObserved(): boolean {
    return this.#channel?.hasSubscribers === true;
  }

  trace<T>(call: OperationCall<Kind>, work: () => Promise<T>): Promise<T> {
    return this.#channel!.tracePromise(() => (call.within === undefined ? work() : call.within(work)), call);
  }

  /**
   * Traces an operation that outlives the function that starts it. Call the result at its end, with the error if it
   * failed.
   */
  begin(call: OperationCall<Kind>): (error?: unknown) => void {
    let end!: (error?: unknown) => void;
    const lasting = new Promise<void>((resolve, reject) => {
      end = (error) => (error === undefined ? resolve() : reject(error));
    });
    // Only the subscribers await this promise.
    this.trace(call, () => lasting).catch(() => {});
    return end;
  }
}

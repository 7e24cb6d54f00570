/** `shared.within(tx)`: the operations that take part in a synchronous transaction. */

import type { Fence } from '../../ports/backend.ts';
import type { SyncStores } from '../../ports/sync-transactions.ts';
import type { Context } from '../../runtime/context.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { syncStoresOf } from '../../runtime/sync-stores.ts';
import type { OnceOptions } from '../once/once.ts';
import { onceSynchronously } from '../once/synchronous.ts';
import type { Message, Outbox } from '../outbox/outbox.ts';
import { COMPLETE_WITHIN, type QueueBatchJob, type QueueJob } from '../queue/job.ts';
import type { QueueEntry } from '../queue/options.ts';
import type { Queue } from '../queue/queue.ts';
import type { QueueJobOptions } from '../queue-jobs/job-options.ts';
import type { Schedules, SchedulesWithin } from '../schedule/schedules.ts';
import type { StreamEntry } from '../stream/events.ts';
import type { StreamAppendOptions } from '../stream/options.ts';
import type { Stream } from '../stream/stream.ts';
import type { WorkflowClient } from '../workflow/api/client.ts';
import type { WorkflowRuns } from '../workflow/api/runs.ts';
import type { Workflow } from '../workflow/api/workflow.ts';
import type { WorkflowSignalOptions, WorkflowStartOptions } from '../workflow/definition/options.ts';
import type { WorkflowSignalArguments, WorkflowSignalInput } from '../workflow/definition/schemas.ts';

/**
 * Writes that commit or roll back with a synchronous transaction, as on SQLite. The methods return their results
 * directly. They throw `invalid-argument` unless the transaction is open. If one throws, roll the transaction back.
 */
export class Within<Tx = never> {
  readonly #context: Context<Tx>;
  readonly #tx: Tx;
  readonly #stores: SyncStores;

  /** @internal */
  constructor(context: Context<Tx>, tx: Tx) {
    this.#context = context;
    this.#tx = tx;
    this.#stores = syncStoresOf(context, tx);
  }

  /** Adds a job, like {@link Queue.add}, and returns its id. A schema must validate synchronously. */
  add<D, R, Own extends Tx, In>(
    queue: Queue<D, R, Tx, Own, In>,
    data: NoInfer<In>,
    options: QueueJobOptions = {},
  ): string {
    return this.addMany(queue, [{ ...options, data }])[0]!;
  }

  /** Adds up to 10,000 jobs, like {@link Queue.addMany}, and returns their ids. */
  addMany<D, R, Own extends Tx, In>(
    queue: Queue<D, R, Tx, Own, In>,
    entries: readonly QueueEntry<NoInfer<In>>[],
  ): string[] {
    return expecting(queue, 'addWithin', 'a result of shared.queue()').addWithin(this.#tx, entries);
  }

  /** Appends events, like {@link Stream.append}. A schema must validate synchronously. */
  append<E, Own extends Tx, In>(
    stream: Stream<E, Tx, Own, In>,
    events: readonly StreamEntry<NoInfer<In>>[],
    options?: Omit<StreamAppendOptions, 'tx'>,
  ): void {
    expecting(stream, 'appendWithin', 'a result of shared.stream()').appendWithin(this.#tx, events, options);
  }

  /** Writes messages to an outbox, like {@link Outbox.send}. */
  send<M>(outbox: Outbox<Tx, M>, ...messages: readonly Message<NoInfer<M>>[]): void {
    expecting(outbox, 'sendWithin', 'a result of shared.outbox()').sendWithin(this.#tx, messages);
  }

  /** Starts a run, like {@link Workflow.start}, unless one with this id exists. */
  start<I, R, Own, S>(
    workflow: Workflow<I, R, Own, S> | WorkflowClient<I, R, Own, S>,
    id: string,
    input: NoInfer<I>,
    options: Omit<WorkflowStartOptions, 'tx'> = {},
  ): void {
    expecting(workflow, 'startWithin', 'a result of shared.workflow()').startWithin(this.#tx, id, input, options);
  }

  /** Sends a value to a run, like {@link WorkflowRuns.signal}. A worker delivers it after the commit. */
  signal<I, R, Own, S, Name extends keyof S & string>(
    workflow: Workflow<I, R, Own, S> | WorkflowClient<I, R, Own, S> | WorkflowRuns<I, R, Own, S>,
    id: string,
    name: Name,
    ...rest: WorkflowSignalArguments<
      WorkflowSignalInput<S, Name>,
      Omit<WorkflowSignalOptions<never, boolean, NoInfer<I>>, 'tx'>
    >
  ): void;
  signal<I, R, Own>(
    workflow: WorkflowRuns<I, R, Own>,
    id: string,
    name: string,
    value: unknown = true,
    options: Omit<WorkflowSignalOptions, 'tx'> = {},
  ): void {
    expecting(workflow, 'signalWithin', 'a result of shared.workflow()').signalWithin(
      this.#tx,
      id,
      name,
      value,
      options,
    );
  }

  /**
   * Returns the methods that change the schedules of a queue or a workflow.
   *
   * @example
   * shared.within(tx).schedules(reports).put('acme-daily', { cron: '0 7 * * *' });
   */
  schedules<I, Own>(owner: { readonly schedules: Schedules<I, Own> }): SchedulesWithin<I> {
    return expecting(owner, 'schedules', 'a queue or a workflow').schedules.within(this.#tx as never);
  }

  /**
   * Runs `fn` once per key, like `shared.once()`. The result is stored if the transaction commits. If `fn` throws, its
   * writes are undone.
   */
  once<T>(key: string, fn: (tx: Tx) => T, options: Pick<OnceOptions, 'body' | 'keepMs'> = {}): T {
    return onceSynchronously(this.#context, this.#tx, key, fn, options);
  }

  /** Completes a job, like `job.complete()`. Throws `lease-lost` if the worker has lost its claim. */
  complete<D, R, Own extends Tx>(
    job: QueueJob<D, R, Tx, Own> | QueueBatchJob<D, R, Tx, Own>,
    result?: NoInfer<R>,
  ): void {
    expecting(job, COMPLETE_WITHIN, 'the job that a handler received')[COMPLETE_WITHIN]!(this.#tx, result);
  }

  /** Fences the transaction with a lock's handle, like `held.guard()`. Throws `lease-lost` unless the lock is held. */
  guard(held: Fence | { readonly each: readonly Fence[] }): void {
    for (const fence of 'each' in Object(held) ? (held as { each: readonly Fence[] }).each : [held as Fence]) {
      const { name, token } = expecting(fence, 'token', 'the handle of a lock');
      this.#stores.guard(name, token);
    }
  }
}

function expecting<T>(argument: T, member: PropertyKey, expected: string): T {
  if (Object(argument)[member] !== undefined) return argument;
  throw invalid(`the first argument must be ${expected}, not ${shown(argument)}`);
}

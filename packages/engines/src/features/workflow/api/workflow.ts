import type { NewQueueJob, StoredQueueJob } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import type { Caller } from '../../../runtime/handlers/caller.ts';
import { comparesContent } from '../../../runtime/identity.ts';
import { checkName } from '../../../runtime/validation/arguments.ts';
import {
  type StreamReference,
  startTrigger,
  type TriggerFunction,
  type TriggerOptions,
} from '../../queue/producer/triggers.ts';
import type { QueueWorker } from '../../queue/worker/worker.ts';
import { validated, validateSynchronously } from '../../queue-jobs/schema.ts';
import { declareShards } from '../../queue-jobs/store.ts';
import type { StreamConsumer } from '../../stream/consuming/stream-consumer.ts';
import { newestVersion } from '../control/any-version.ts';
import { deadlineOf } from '../control/deadline.ts';
import { SignalSender } from '../control/signal-sender.ts';
import type { WorkflowTriggerAction } from '../control/triggers/run-actions.ts';
import { RunTrigger } from '../control/triggers/trigger.ts';
import type { CheckedSchemas } from '../definition/contract.ts';
import type { RunLimits } from '../definition/limits.ts';
import {
  type Definition,
  definitionOf,
  type WorkflowOptions,
  type WorkflowStartOptions,
  type WorkflowWorkOptions,
} from '../definition/options.ts';
import type { WorkflowSignals } from '../definition/schemas.ts';
import type { WorkflowFunction } from '../definition/scope.ts';
import { checkPromise } from '../execution/promises/call-promises.ts';
import { startWorker } from '../execution/worker.ts';
import { committedRun, startBehindSql } from '../storage/committed-starts.ts';
import { ANY_VERSION, type Origin, runJob, storable, storableInput, storedLimits } from '../storage/format/run.ts';
import { snapshotOf } from '../storage/snapshot.ts';
import { historyOf, mismatchOf, type WorkflowHistory, type WorkflowReplayReport } from './replay.ts';
import { WorkflowRuns } from './runs.ts';

/**
 * A durable workflow: a function whose runs survive crashes and deployments, and can wait for days. `I` is the type of
 * its input, and `R` that of its result once stored. Create it with `shared.workflow()`.
 */
export class Workflow<I = unknown, R = unknown, Tx = never, S = WorkflowSignals> extends WorkflowRuns<I, R, Tx, S> {
  /** The version that new runs start with. */
  readonly version: number;
  /** @internal */
  readonly limits: RunLimits | undefined;
  readonly #definition: Definition;

  /** @internal */
  constructor(
    context: Context<unknown>,
    name: string,
    run: WorkflowFunction<never, unknown, Tx, S, I>,
    options: WorkflowOptions<Tx> = {},
  ) {
    const definition = definitionOf(
      context,
      name,
      run as unknown as WorkflowFunction<never, unknown, unknown>,
      options as WorkflowOptions<unknown>,
    );
    super(context, name, options.timeoutMs, definition);
    declareShards(context, this.store.queue, options.shards);
    this.#definition = definition;
    this.version = definition.version;
    this.limits = storedLimits(definition);
  }

  /**
   * Starts a run, unless one with this id exists. `input` is any value of up to 512 KiB. The call resolves once the run
   * is stored. The result is true if this call has started the run. Rejects with `mismatch` if the existing run has
   * another input.
   *
   * @example
   * await orders.start(order.id, order);
   */
  start(id: string, input: I, options: WorkflowStartOptions<Tx> = {}): Promise<boolean> {
    return this.startVersion(this.version, id, input, options);
  }

  /**
   * Like `start()`, but for the given version of the workflow. The input is validated here only for the current version
   * or `ANY_VERSION`, because `schema` describes the current version.
   * @internal
   */
  async startVersion(
    version: number,
    id: string,
    input: I,
    options: WorkflowStartOptions<Tx>,
    isRelayed = false,
  ): Promise<boolean> {
    const { context, schema } = this.#definition;
    const copy = storableInput('the input', input);
    // Capture the caller's context now, because the application may change it during the awaits below.
    const caller = context.hooks.callerOf(options);
    if (schema !== undefined && (version === this.version || version === ANY_VERSION))
      await validated(schema, storable('the input', copy), 'the input', 'workflow');
    if (options.deadlineMs !== undefined) await context.serverClock.refresh();
    const job = this.#newRun(id, copy, options, version, undefined, caller);
    // The size counts twice, because both the job and the copy of the input stay in memory during the call.
    const [start] = await context.pendingCalls.run(2 * job.data.length, () =>
      isRelayed ? this.store.starts.add([job]) : startBehindSql(this.store, job, options.tx, schema),
    );
    if (start!.mismatch !== undefined && comparesContent(options)) throw start!.mismatch;
    return start!.isNew;
  }

  /** @internal */
  startWithin(tx: unknown, id: string, input: I, options: Omit<WorkflowStartOptions, 'tx'>, version?: number): void {
    const { schema } = this.#definition;
    if (schema !== undefined) validateSynchronously(schema, storable('the input', input), 'the input', 'workflow');
    const { mismatch } = this.store.starts.addWithin(
      tx,
      this.#newRun(id, storableInput('the input', input), options, version),
    );
    if (mismatch !== undefined && comparesContent(options)) throw mismatch;
  }

  #newRun(
    id: string,
    input: unknown,
    options: Omit<WorkflowStartOptions, 'tx'>,
    version: number = this.version,
    origin?: Origin,
    caller?: Caller,
  ): NewQueueJob {
    this.jobId(checkName(id, 'id'));
    const deadline = deadlineOf(this.#definition.context.serverClock.now(), options);
    const data = { id, version, limits: this.limits, deadline, origin, input };
    return runJob(this.#definition.context, this.name, data, options, caller);
  }

  /**
   * Starts a worker in this process. It runs until `stop()` or `shared.close()`, and survives outages. When it stops,
   * its runs finish their current steps and continue on another worker.
   */
  work(options: WorkflowWorkOptions = {}): QueueWorker {
    checkPromise();
    return startWorker(
      this.#definition,
      this.store,
      options,
      async (id, input, own) =>
        void (await this.startVersion(await newestVersion(this.#definition), id, input as I, own, true)),
      this.triggerOf(this.version, this.#definition).companion,
    );
  }

  /**
   * Starts a trigger in this process: a consumer group that calls `decide` for each event. `decide` returns which runs
   * to start, signal or cancel. Each event takes effect once, and events with the same key take effect in order. An
   * action that a direct call would reject becomes a dead letter of the queue `quorate/actions/workflow/<name>`.
   *
   * @example
   * onboarding.on(events, ({ key, body }) => (body.type === 'user.signed_up' ? { start: key, input: body } : undefined));
   */
  on<E>(
    stream: StreamReference<E>,
    decide: TriggerFunction<E, WorkflowTriggerAction<I, S>>,
    options: TriggerOptions = {},
  ): StreamConsumer {
    const trigger = this.triggerOf(this.version, this.#definition);
    return startTrigger(trigger, stream, decide as TriggerFunction<E, WorkflowTriggerAction>, options);
  }

  /**
   * Creates the object through which a stream trigger starts, signals and cancels runs. New runs get `version`. `known`
   * has the schemas of the signals.
   * @internal
   */
  triggerOf(version: number, known: Definition | CheckedSchemas | undefined): RunTrigger {
    const { context, schema } = this.#definition;
    return new RunTrigger({
      store: this.store,
      schema,
      sender: new SignalSender(this.store, known),
      newRun: async (id, input, own, origin) => {
        const copy = storableInput('the input', input);
        if (schema !== undefined) await validated(schema, storable('the input', copy), 'the input', 'workflow');
        if (own.deadlineMs !== undefined) await context.serverClock.refresh();
        return this.#newRun(id, copy, own, version, origin);
      },
    });
  }

  /**
   * Returns the journal of a run, for {@link Workflow.replay}. Rejects with the reason `not-found` if the run does not
   * exist.
   */
  async history(id: string): Promise<WorkflowHistory> {
    const job = await committedRun(this.store, this.jobId(id), this.#definition.schema);
    if (job === undefined) throw this.notFound(id);
    return this.#historyOf(job);
  }

  /**
   * Checks whether this code can continue stored runs. Call it before a deployment. It runs no step and writes nothing.
   *
   * @param runs Ids, or results of `history()`. By default, all runs that have not finished.
   * @example
   * const { mismatches } = await orders.replay();
   */
  async replay(runs?: readonly (string | WorkflowHistory)[]): Promise<WorkflowReplayReport> {
    if (runs !== undefined && !Array.isArray(runs))
      throw invalid(`replay() takes an array of ids or histories, not ${shown(runs)}`);
    const mismatches: { id: string; error: string }[] = [];
    let checked = 0;
    for await (const history of runs === undefined ? this.#unfinished() : this.#given(runs)) {
      const error = await mismatchOf(this.#definition, history);
      if (error !== undefined) mismatches.push({ id: history.id, error });
      checked++;
    }
    return { checked, mismatches };
  }

  async *#given(runs: readonly (string | WorkflowHistory)[]): AsyncGenerator<WorkflowHistory> {
    for (const run of runs) {
      if (typeof run === 'string') yield await this.history(run);
      else if (Array.isArray(run?.journal)) yield run;
      else throw invalid(`replay() takes ids or results of history(), not ${shown(run)}`);
    }
  }

  /**
   * Yields the histories of all unfinished runs. It lists the states twice, because a run that changes its state during
   * the first pass can be missed.
   */
  async *#unfinished(): AsyncGenerator<WorkflowHistory> {
    const seen = new Set<string>();
    const states = ['delayed', 'waiting', 'running', 'dead'] as const;
    for (const state of [...states, ...states])
      for await (const page of this.store.pages(state))
        for (const job of page) if (seen.size < seen.add(job.id).size) yield await this.#historyOf(job);
  }

  async #historyOf(job: StoredQueueJob): Promise<WorkflowHistory> {
    const snapshot = await snapshotOf(this.store, job, { lengthMax: Infinity, reading: 'decode', hasInbox: false });
    return historyOf(this.#definition, snapshot.job, snapshot.journal);
  }
}

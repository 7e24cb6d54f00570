/**
 * Implements `workflow.on()`. A batch of events can be delivered again after a crash, so each action is idempotent. A
 * repeated start is recognised by the run's id, and a repeated signal or cancellation by an id derived from its event.
 */

import { Batcher } from '@quorate/env/async';
import type { NewQueueJob } from '../../../ports/queue-store.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { onBehalfOf } from '../../../runtime/handlers/caller.ts';
import { checkKnown } from '../../../runtime/validation/arguments.ts';
import { inRequests } from '../../queue/producer/job-trigger.ts';
import type { Cause, TriggerTarget } from '../../queue/producer/triggers.ts';
import { JOB_OPTIONS } from '../../queue-jobs/job-options.ts';
import type { QueueSchema } from '../../queue-jobs/schema.ts';
import { committedRun } from '../committed-starts.ts';
import type { WorkflowSignalOptions, WorkflowStartOptions } from '../options.ts';
import type { WorkflowSignalInput, WorkflowSignals } from '../schemas.ts';
import { cancelMessage, jobIdOf, type Origin, type RunData } from '../storage/format.ts';
import { BATCH } from '../storage/records.ts';
import type { RunStore } from '../storage/run-store.ts';
import { isAfterOrigin } from './origin.ts';

type StartOptions = Omit<WorkflowStartOptions, 'tx' | 'whenUsed'>;

/** An object type with one field, which is optional if `Default` is a valid `Value`. */
type Field<Name extends string, Value, Default> = Default extends Value
  ? { readonly [Key in Name]?: Value }
  : { readonly [Key in Name]: Value };

/**
 * The action that the callback of {@link Workflow.on} returns for an event: start, signal or cancel a run. The field
 * `start`, `signal` or `cancel` holds the id of that run. A start also takes the options of `start()`.
 */
export type WorkflowTriggerAction<I = unknown, S = WorkflowSignals> =
  | ({ readonly start: string } & Field<'input', I, undefined> & StartOptions)
  | {
      [Name in keyof S & string]: { readonly signal: string; readonly name: Name } & Field<
        'value',
        WorkflowSignalInput<S, Name>,
        true
      >;
    }[keyof S & string]
  | { readonly cancel: string };

const { whenUsed: _whenUsed, ...START_OPTIONS } = JOB_OPTIONS.start;
const FIELDS = {
  start: { ...START_OPTIONS, input: true, tags: true, deadlineMs: true },
  signal: { name: true, value: true },
  cancel: {},
} as const;

/** What a trigger needs of its workflow. `newRun` and `signal` validate their arguments. */
export interface TriggeredRuns {
  readonly store: RunStore;
  readonly schema: QueueSchema | undefined;
  newRun(id: string, input: unknown, options: StartOptions, origin: Origin): Promise<NewQueueJob>;
  signal(id: string, name: string, value: unknown, options: WorkflowSignalOptions<never, true>): Promise<unknown>;
}

type Effect = { readonly id: string; readonly key: string } & (
  | { readonly job: NewQueueJob }
  | { readonly job?: undefined; send(): Promise<void> }
);

export class RunTrigger implements TriggerTarget<WorkflowTriggerAction, Effect> {
  readonly kind = 'workflow';
  readonly name: string;
  readonly #runs: TriggeredRuns;
  /** Adds the jobs of new runs. It combines the runs from all partitions of the stream into shared requests. */
  readonly #starts: Batcher<readonly NewQueueJob[], void>;

  constructor(runs: TriggeredRuns) {
    this.name = runs.store.workflow;
    this.#runs = runs;
    const send = async (lists: readonly (readonly NewQueueJob[])[]): Promise<undefined[]> => {
      const distinct = Array.from(Map.groupBy(lists.flat(), ({ id }) => id).values(), ([first]) => first!);
      for (const jobs of inRequests(distinct)) await runs.store.starts.add(jobs);
      return lists.map(() => undefined);
    };
    this.#starts = new Batcher({ ...BATCH, concurrentMax: 4, isolates: (error) => !isTransient(error), send });
  }

  async prepare(action: WorkflowTriggerAction, cause: Cause): Promise<Effect> {
    const kind = (['start', 'signal', 'cancel'] as const).find((each) => each in action);
    if (kind === undefined) throw invalid(`a trigger must return start, signal or cancel, not ${shown(action)}`);
    const { [kind]: id, ...fields } = action as Record<string, unknown>;
    checkKnown(`the ${kind} of a trigger`, fields, FIELDS[kind]);
    if (typeof id !== 'string' || id === '') throw invalid(`${kind} must be the id of a run, not ${shown(id)}`);
    const { key, position, time } = cause.event;
    if ('start' in action) {
      const origin = { atMs: time.getTime(), event: { stream: cause.stream, position } };
      return {
        id,
        key,
        job: await this.#runs.newRun(id, action.input, { ...action, ...onBehalfOf(cause.event) }, origin),
      };
    }
    const send = async (): Promise<void> => {
      const run = await this.#runAt(id, cause);
      if (run === undefined) return;
      if ('cancel' in action) return this.#cancel(run, cause);
      const options = { dedupeKey: `event ${cause.id()}`, whenUsed: 'ignore', ifRunning: true } as const;
      await this.#runs.signal(id, action.name, 'value' in action ? action.value : true, options);
    };
    return { id, key, send };
  }

  async apply(effects: readonly Effect[], signal: AbortSignal): Promise<void> {
    for (const round of roundsOf(effects)) {
      signal.throwIfAborted();
      const jobs = round.flatMap(({ job }) => job ?? []);
      const length = jobs.reduce((sum, { data }) => sum + data.length, 0);
      const writes = round.flatMap((effect) => (effect.job === undefined ? effect.send() : []));
      if (jobs.length > 0) writes.push(this.#starts.add(jobs, length));
      // Wait for all writes before throwing. Otherwise the retry of the batch could overtake one that is still in
      // flight.
      for (const result of await Promise.allSettled(writes)) if (result.status === 'rejected') throw result.reason;
    }
  }

  /**
   * Returns the payload of the run that an event's signal or cancellation is for. Returns undefined if the run does not
   * exist, or if a later event of the stream has started it, which can happen when a batch is delivered again.
   */
  async #runAt(id: string, { stream, event }: Cause): Promise<Omit<RunData, 'input'> | undefined> {
    const { store, schema } = this.#runs;
    const jobId = jobIdOf(this.name, id);
    let payload = await store.payload(jobId);
    if (payload === undefined && store.port.hasIntake) payload = (await committedRun(store, jobId, schema))?.data;
    const run: RunData | undefined = payload && JSON.parse(payload);
    if (run?.origin?.event?.stream !== stream || run.origin.event.position === event.position) return run;
    return isAfterOrigin(run.origin, stream, event.position, event.time.getTime()) ? run : undefined;
  }

  async #cancel({ id, origin, redrive, restart }: Omit<RunData, 'input'>, cause: Cause): Promise<void> {
    const { store } = this.#runs;
    const { serverClock } = store.context;
    const [jobId, actionId] = [jobIdOf(this.name, id), cause.id()];
    // An event can be handled late or twice, so it must not cancel a run that began after the event.
    const beganAtMs = origin?.atMs ?? (await store.call(() => store.port.get(store.queue, [jobId], 0)))[0]?.addedAtMs;
    if (beganAtMs === undefined || cause.event.time.getTime() < beganAtMs) return;
    if (redrive !== undefined)
      for await (const message of store.items(jobId, 'inbox', restart?.inbox))
        if (message.kind === 'cancel' && message.actionId === actionId) return;
    await serverClock.refresh();
    const message = { ...cancelMessage(this.name, id, Math.round(serverClock.now())), actionId };
    // An earlier delivery of this event may have cancelled the run, and failed before notifying the run's parent.
    // Passing `true` makes `cancel` notify the parent even if the run is already cancelled.
    await store.send(() => store.cancel(jobId, message, true));
  }
}

/**
 * Groups effects into rounds, which are written one after another. Effects with the same event key or the same run must
 * keep their order, so they go into different rounds. Consecutive starts may share a round, because one request adds
 * them in order.
 */
function roundsOf(effects: readonly Effect[]): Effect[][] {
  const rounds: Effect[][] = [];
  const latest = new Map<string, { readonly round: number; readonly isStart: boolean }>();
  for (const effect of effects) {
    const isStart = effect.job !== undefined;
    const subjects = [`key ${effect.key}`, `run ${effect.id}`];
    const firstRoundAfter = (subject: string): number => {
      const earlier = latest.get(subject);
      return earlier === undefined ? 0 : earlier.round + (isStart && earlier.isStart ? 0 : 1);
    };
    const round = Math.max(...subjects.map(firstRoundAfter));
    for (const subject of subjects) latest.set(subject, { round, isStart });
    rounds[round] ??= [];
    rounds[round].push(effect);
  }
  return rounds;
}

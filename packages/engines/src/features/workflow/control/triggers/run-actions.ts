/**
 * Validates the actions of a workflow's triggers, and applies single ones. An event can be delivered again, so each
 * action is idempotent. A repeated start is recognised by the event that its run has stored, and a repeated signal or
 * cancellation by an id derived from its event.
 */

import type { NewQueueJob } from '../../../../ports/queue-store.ts';
import { EngineError, invalid, shown } from '../../../../runtime/errors/engine-error.ts';
import { comparesContent } from '../../../../runtime/identity.ts';
import { checkKnown, checkName } from '../../../../runtime/validation/arguments.ts';
import type { ActionEvent, ActionTry, Cause } from '../../../queue/producer/stored-actions.ts';
import { JOB_OPTIONS } from '../../../queue-jobs/job-options.ts';
import type { QueueSchema } from '../../../queue-jobs/schema.ts';
import { SIGNAL_OPTIONS, type WorkflowSignalOptions, type WorkflowStartOptions } from '../../definition/options.ts';
import type { WorkflowSignalInput, WorkflowSignals } from '../../definition/schemas.ts';
import { committedRun } from '../../storage/committed-starts.ts';
import { isAfterOrigin } from '../../storage/events/origin.ts';
import { isFinished, stateOf } from '../../storage/format/outcome.ts';
import {
  cancelMessage,
  fieldsIn,
  jobIdOf,
  type Origin,
  payloadOf,
  type RunPayload,
  type Signal,
} from '../../storage/format/run.ts';
import type { Start } from '../../storage/run-starts.ts';
import type { RunStore } from '../../storage/run-store.ts';
import { RunView } from '../../storage/run-view.ts';
import { giveUpFailedRun } from '../../storage/start-with.ts';
import type { SignalSender } from '../signal-sender.ts';

type StartOptions = Omit<WorkflowStartOptions, 'tx'>;
type SignalOptions<I = unknown> = Omit<WorkflowSignalOptions<never, boolean, I>, 'tx'>;

/** An object type with one field, which is optional if `Default` is a valid `Value`. */
type Field<Name extends string, Value, Default> = Default extends Value
  ? { readonly [Key in Name]?: Value }
  : { readonly [Key in Name]: Value };

/**
 * The action that the callback of {@link Workflow.on} returns for an event: start, signal or cancel a run. The field
 * `start`, `signal` or `cancel` holds the id of that run. It also takes the options of `start()` or `signal()`.
 */
export type WorkflowTriggerAction<I = unknown, S = WorkflowSignals> =
  | ({ readonly start: string } & Field<'input', I, undefined> & StartOptions)
  | {
      [Name in keyof S & string]: { readonly signal: string; readonly name: Name } & Field<
        'value',
        WorkflowSignalInput<S, Name>,
        true
      > &
        SignalOptions<I>;
    }[keyof S & string]
  | { readonly cancel: string };

const FIELDS = {
  start: { ...JOB_OPTIONS.start, input: true, tags: true, deadlineMs: true },
  signal: { ...SIGNAL_OPTIONS, name: true, value: true },
  cancel: {},
} as const;

/** What a trigger needs of its workflow. `newRun` validates its arguments. */
export interface TriggeredRuns {
  readonly store: RunStore;
  readonly schema: QueueSchema | undefined;
  readonly sender: SignalSender;
  newRun(id: string, input: unknown, options: StartOptions, origin: Origin | undefined): Promise<NewQueueJob>;
}

interface Common {
  readonly action: WorkflowTriggerAction;
  readonly cause: Cause;
  /** The ids of the run and of its job. */
  readonly id: string;
  readonly jobId: string;
}

export type StartEffect = Common & { readonly kind: 'start'; readonly job: NewQueueJob };
type SignalEffect = Common & { readonly kind: 'signal'; readonly signal: Signal; readonly options: SignalOptions };
export type MessageEffect = SignalEffect | (Common & { readonly kind: 'cancel' });
export type RunEffect = StartEffect | MessageEffect;

type History = Partial<Pick<ActionTry<unknown>, 'isEarly' | 'isRedriven'>>;

const originOf = ({ stream, group, position, time, index }: ActionEvent): Origin => ({
  atMs: time.getTime(),
  event: { stream, position },
  action: { group, index },
});

const isEventOf = (origin: Origin | undefined, { stream, position, time }: ActionEvent): boolean =>
  origin?.event?.stream === stream && origin.event.position === position && origin.atMs === time.getTime();

export const startsRun = (effect: MessageEffect): boolean =>
  effect.kind === 'signal' && effect.signal.start !== undefined;

export class RunActions {
  readonly #runs: TriggeredRuns;
  readonly #store: RunStore;

  constructor(runs: TriggeredRuns) {
    this.#runs = runs;
    this.#store = runs.store;
  }

  async prepare(action: WorkflowTriggerAction, cause: Cause): Promise<RunEffect> {
    const kind = (['start', 'signal', 'cancel'] as const).find((each) => each in action);
    if (kind === undefined) throw invalid(`a trigger must return start, signal or cancel, not ${shown(action)}`);
    const { [kind]: id, ...fields } = action as Record<string, unknown>;
    checkKnown(`the ${kind} of a trigger`, fields, FIELDS[kind]);
    if (typeof id !== 'string' || id === '') throw invalid(`${kind} must be the id of a run, not ${shown(id)}`);
    const common = { action, cause, id, jobId: jobIdOf(this.#store.workflow, id) };
    const origin = cause.event && originOf(cause.event);
    if ('start' in action) {
      comparesContent(action);
      const job = await this.#runs.newRun(id, action.input, { ...action, ...cause.onBehalf }, origin);
      return { ...common, kind: 'start', job };
    }
    if (!('signal' in action)) return { ...common, kind: 'cancel' };
    const { signal: _id, name, value: _value, ...given } = action;
    comparesContent(given);
    const identity =
      given.dedupeKey === undefined && ({ dedupeKey: `event ${cause.id()}`, whenUsed: 'ignore' } as const);
    const options = { ...given, ...identity, ...cause.onBehalf };
    const unchecked = this.#runs.sender.message(name, 'value' in action ? action.value : true, options);
    if (unchecked.start !== undefined) checkName(id, 'id');
    const message = await this.#runs.sender.validated(unchecked);
    const signal = message.start === undefined ? message : { ...message, start: { ...message.start, origin } };
    return { ...common, kind: 'signal', signal, options };
  }

  /** Throws if a start has added no run, and is no repeat either. */
  async checkStart({ action, cause, id, jobId }: StartEffect, start: Start, isRedriven: boolean): Promise<void> {
    if (start.isNew || !comparesContent(action as StartOptions)) return;
    const job = await this.#store.job(jobId);
    const { origin, firstOrigin } = fieldsIn(job?.data);
    const event = cause.event!;
    if (isEventOf(firstOrigin, event)) return;
    if (start.mismatch !== undefined) throw start.mismatch;
    if (job === undefined || !isFinished(job) || isEventOf(origin, event)) return;
    // An event from before the run's end repeats the start, however late or often it is handled.
    if (!isRedriven && event.time.getTime() < Math.floor(job.finishedAtMs!)) return;
    const message = `run ${id} of workflow ${this.#store.workflow} is already ${stateOf(job)}, so another event cannot start it: use a new id for new work, or whenUsed: 'ignore' for repeated events`;
    throw new EngineError('mismatch', message);
  }

  /** Returns the payload of the run that a signal or cancellation names, or undefined if there is none. */
  async runOf({ jobId }: MessageEffect): Promise<RunPayload | undefined> {
    const store = this.#store;
    let payload = await store.payload(jobId);
    if (payload === undefined && store.port.hasIntake)
      payload = (await committedRun(store, jobId, this.#runs.schema))?.data;
    return payload === undefined ? undefined : payloadOf({ data: payload });
  }

  /** Applies a signal or a cancellation, and throws if it is refused. `run` is a result of `runOf`. */
  async send(effect: MessageEffect, run: RunPayload | undefined, history: History = {}): Promise<void> {
    const { event } = effect.cause;
    // A run that the application has started late still gets a signal, as it would from a direct call.
    const needsOrder = effect.kind === 'cancel' || history.isEarly === true || run?.origin?.event !== undefined;
    const isChecked = run !== undefined && needsOrder && !startsRun(effect) && history.isRedriven !== true;
    const isTooEarly = isChecked && !(await this.#isAfterStart(effect.jobId, run, event!));
    if (effect.kind === 'cancel') return run === undefined || isTooEarly ? undefined : this.#cancel(effect, run);
    const { id, jobId, signal, options } = effect;
    if (run !== undefined ? !isTooEarly : startsRun(effect))
      return void (await this.#runs.sender.deliver(id, signal, options));
    if (options.ifRunning) return;
    // An earlier delivery of the event may have reached a run that `startWith` has replaced since.
    if (isTooEarly && (await this.#store.firstSignals.find(jobId, signal)) !== undefined) return;
    const why = isTooEarly ? 'was started after the event that signals it' : 'does not exist';
    throw new EngineError('refused', `run ${id} of workflow ${this.#store.workflow} ${why}`, { reason: 'not-found' });
  }

  async #isAfterStart(jobId: string, { origin }: RunPayload, event: ActionEvent): Promise<boolean> {
    const store = this.#store;
    const timeMs = event.time.getTime();
    if (isEventOf(origin, event)) return origin!.action?.group !== event.group || origin!.action.index < event.index;
    if (origin !== undefined) return isAfterOrigin(origin, event.stream, event.position, timeMs);
    const [job] = await store.call(() => store.port.get(store.queue, [jobId], 0));
    return job !== undefined && job.addedAtMs <= timeMs;
  }

  async #cancel({ id, jobId, cause }: MessageEffect, run: RunPayload): Promise<void> {
    const store = this.#store;
    const { serverClock } = store.context;
    const actionId = cause.id();
    if (run.redrive !== undefined && (await new RunView(store, jobId, run).hasCancellationBy(actionId))) return;
    await serverClock.refresh();
    const message = { ...cancelMessage(store.workflow, id, Math.round(serverClock.now())), actionId };
    // An earlier delivery of this event may have cancelled the run, and failed before notifying the run's parent.
    // Passing `true` makes `cancel` notify the parent even if the run is already cancelled.
    const result = await store.send(() => store.cancel(jobId, message, true));
    // The next run begins at this action, so that another delivery of the event does not cancel it.
    if (result === 'ended') await giveUpFailedRun(store, jobId, originOf(cause.event!));
  }
}

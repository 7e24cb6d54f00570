/**
 * How a run is stored. It is a job of the queue `workflow/<name>`, whose payload is a {@link RunData}. Each record of
 * the job's journal is a JSON array of entries, and each record of its inbox a JSON array of messages.
 */

import type {
  RedriveChoices,
  WorkflowCallEntry,
  WorkflowCallId,
  WorkflowEntry,
  WorkflowMessage,
  WorkflowOutcome,
} from '@quorate/patterns/workflow';
import { workflowCallKey } from '@quorate/patterns/workflow';
import type { NewQueueJob } from '../../../../ports/queue-store.ts';
import type { Context } from '../../../../runtime/context.ts';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';
import type { Caller, OnBehalf } from '../../../../runtime/handlers/caller.ts';
import { randomId } from '../../../../runtime/random-id.ts';
import { storedCopy } from '../../../../runtime/values/format.ts';
import { checkSize } from '../../../../runtime/values/size.ts';
import type { Reading, Values } from '../../../../runtime/values/values.ts';
import { storedIdOf } from '../../../queue-jobs/job-ids.ts';
import { type JobOptionsFor, jobOptionsFor } from '../../../queue-jobs/job-options.ts';
import { VALUE_MAX_BYTES as JOB_MAX_BYTES, newJob } from '../../../queue-jobs/new-jobs.ts';
import { DEFAULT_LIMITS, type RunLimits } from '../../definition/limits.ts';
import type { EventNotice, RememberedEvents, SearchNote } from './events.ts';
import { checkTags, termsOf } from './terms.ts';
import { FORMAT, lacksToken } from './versions.ts';

/**
 * The placeholder version of a run that was started by a process without the workflow's code. Any worker may claim such
 * a run, and then gives it a real version.
 */
export const ANY_VERSION = 0;

/** The queue in which steps wait for their limits. */
export const TICKET_QUEUE = 'quorate/tickets/steps';

/** The maximum size of an input, a result or a signal, as JSON. */
export const VALUE_MAX_BYTES: number = 2 ** 19;

export type Entry = WorkflowEntry<ErrorDetails>;
export type Signal = Extract<WorkflowMessage<ErrorDetails>, { kind: 'signal' }> & {
  /**
   * A digest of the signal's value, set if the signal has a `dedupeKey`. It reveals a `dedupeKey` that is reused with
   * another value. Earlier releases omitted it.
   */
  readonly fingerprint?: string | undefined;
  /** Set if the signal was sent with `startWith`. This field is stored encoded with the application's codec. */
  readonly start?: SignalStart | undefined;
  /**
   * Set if the signal was sent with `startWith` after the workflow function had ended. Such a signal belongs to the
   * next run.
   */
  readonly isLate?: true | undefined;
  /**
   * The `generationOf()` value of the generation that this signal is meant for. Other generations ignore the signal. It
   * is set only together with `wait`, which addresses the signal to one particular `receive` call.
   */
  readonly generation?: string | undefined;
};
/** The input and context with which a `startWith` signal starts a run. */
export interface SignalStart {
  readonly input: unknown;
  /** The application's context of the call that sent the signal, as `hooks.capture()` returns it. */
  readonly context?: string | undefined;
  readonly tags?: readonly string[] | undefined;
  /** Set if a trigger has sent the signal. */
  readonly origin?: Origin | undefined;
}
export type CallEntry = WorkflowCallEntry<ErrorDetails>;
export type Message = (
  | Exclude<WorkflowMessage<ErrorDetails>, { kind: 'ignored' | 'signal' }>
  | Signal
  | EventNotice
  | { readonly kind: 'terminate'; readonly id: string; readonly atMs: number }
) & {
  readonly proof?: Proof | undefined;
  /** Set on a cancellation that a stream trigger has sent. It identifies the event, so that a repeat is recognised. */
  readonly actionId?: string | undefined;
};
export type Cancellation = Extract<Message, { kind: 'cancel' }>;
export type Outcome = WorkflowOutcome<ErrorDetails>;

/**
 * Identifies a record in the sender's journal. A run attaches it to each write to its parent or child. The receiver
 * ignores the write if a failover has lost that record.
 */
export interface Proof {
  readonly workflow: string;
  readonly jobId: string;
  readonly position: number;
  readonly digest: string;
  /**
   * Set if the proof accompanies a child's result. Retention keeps the child's job at least until this time, so a job
   * that is missing earlier was lost in a failover.
   */
  readonly keptUntilMs?: number;
}

export interface ChildRun {
  readonly workflow: string;
  readonly id: string;
}

/** Identifies a child among all workflows. It is unambiguous, because the name of a workflow cannot contain a slash. */
export const childKey = ({ workflow, id }: ChildRun): string => `${workflow}/${id}`;

/**
 * An item of the journal that the kernel never sees. A `starting` note says that a child is about to be added. A
 * `checkpoint` has no content, and is used when a run needs a write but has no entry to record.
 */
export type Note =
  | { readonly kind: 'starting'; readonly child: ChildRun; readonly atMs: number }
  | SearchNote
  | { readonly kind: 'checkpoint'; readonly atMs: number };

export const isNote = (item: Entry | Note | Message): item is Note =>
  item.kind === 'starting' || item.kind === 'searched' || item.kind === 'checkpoint';

/**
 * Returns the key that identifies repeats of a message. Only the first message with a key counts. The key of a signal
 * includes its name, so signals with different names can use the same `dedupeKey`.
 */
export const messageKey = (message: Message): string =>
  message.kind === 'signal' ? `${message.name.length} ${message.name} ${message.id}` : message.id;

/**
 * The limits for a signal that must not be refused, because its sender has already been told that it is stored. They
 * are the most that the store's counters can hold.
 */
export const STORE_LIMITS: RunLimits = { entriesMax: 2 ** 31, sizeMaxBytes: 2 ** 31 };

/** Returns the value for the `limits` field of a {@link RunData}, which is undefined for the default limits. */
export const storedLimits = ({ entriesMax, sizeMaxBytes }: RunLimits): RunLimits | undefined =>
  entriesMax === DEFAULT_LIMITS.entriesMax && sizeMaxBytes === DEFAULT_LIMITS.sizeMaxBytes
    ? undefined
    : { entriesMax, sizeMaxBytes };

/**
 * A number that increases with each restart of a run, and with each redrive that changes its journal. An epoch above 0
 * is part of the idempotency keys of steps and of the run ids of children.
 */
interface Epoch {
  readonly epoch: number;
}

export interface Parent extends Partial<Epoch> {
  readonly workflow: string;
  readonly id: string;
  readonly call: WorkflowCallId;
  /**
   * `proof` identifies the record that the parent wrote to its journal before it started this child. `seen` is the
   * length of the parent's inbox at that time, which is a lower bound for the position of the child's result.
   */
  readonly proof?: Proof | undefined;
  readonly seen?: number | undefined;
  /**
   * The parent's `redrive.epoch` when it started or continued this child. It keeps one redrive of the parent from
   * redriving the child twice.
   */
  readonly redrive?: number | undefined;
  /**
   * The time at which the child's `delayMs` ends. A job loses its delay when the store reopens it, so a reopened child
   * can be claimed too early. The worker then releases the child until this time.
   */
  readonly dueMs?: number | undefined;
}

export interface Restart extends Epoch {
  /**
   * A random id of this restart. The restart copies unreceived signals for the next generation, and sets their
   * `carriedBy` to this id. Copies with another id come from a failed attempt to restart, and are ignored.
   */
  readonly id: string;
  /**
   * The fingerprint of the run's original input. A repeated `start()` compares its own input with this fingerprint. The
   * field is encoded with the application's codec. Earlier releases of Quorate omitted it.
   */
  readonly inputFingerprint?: string | undefined;
  /** How often the run has restarted. It is 0 if the run has replaced an earlier run and has not restarted since. */
  readonly count: number;
  /**
   * The positions of this generation's first records in the journal and in the inbox. When a journal entry refers to a
   * message by number, it counts messages from the record at `inbox`.
   */
  readonly journal: number;
  readonly inbox: number;
  /**
   * The concatenated digests of the latest signals that earlier generations have received, for recognising repeats.
   * `keyed` has the signals with a `dedupeKey`, and `unkeyed` the others.
   */
  readonly keyed: string;
  readonly unkeyed: string;
  /**
   * The concatenated fingerprints of the values of the last signals in `keyed`, in the same order. They reveal a
   * `dedupeKey` that is reused with another value. The field is encoded with the application's codec.
   */
  readonly fingerprints?: string | undefined;
  readonly events?: RememberedEvents | undefined;
  /**
   * The digests of received signals that were sent in a transaction. Their jobs may still be in the signal queue and
   * deliver them again. The run ignores those repeats.
   */
  readonly relayed?: string | undefined;
  /**
   * The concatenated digests of the unreceived signals that the restart has copied for this generation, up to the first
   * 1,000. The run ignores a sender's repeat of one of those signals.
   */
  readonly carried?: string | undefined;
  /** Set if an earlier generation of this run has received a signal that was sent with `startWith`. */
  readonly hasReceivedStart?: true | undefined;
}

export interface Redrive extends Epoch, RedriveChoices {
  /**
   * The number of messages in the inbox at the time of the redrive. Of those messages, the redriven run considers only
   * the signals. It ignores the others, such as an earlier cancellation.
   */
  readonly messages: number;
}

/**
 * The point from which a run sees the events of streams. A run without an origin sees the events from the time when its
 * job was added.
 */
export interface Origin {
  readonly atMs: number;
  /** The event that has triggered the run, if any. */
  readonly event?: { readonly stream: string; readonly position: number } | undefined;
  /** Which of the event's actions has started the run. It orders the run among the other actions of that trigger. */
  readonly action?: { readonly group: string; readonly index: number } | undefined;
}

/**
 * The key of an internal option of `start()`. The option holds the time at which the application requested the run, and
 * that time becomes the run's origin. It is set if the run's job is added some time after the request, as for a start
 * from SQL.
 */
export const REQUESTED_AT: unique symbol = Symbol('requested at');

export interface Requested {
  readonly [REQUESTED_AT]?: number | undefined;
}

export interface RunData {
  readonly format: number;
  readonly id: string;
  readonly version: number;
  readonly input?: unknown;
  /**
   * The run's limits, omitted if they are the defaults. They are stored so that a process without the workflow's code
   * can apply them when it sends a signal.
   */
  readonly limits?: RunLimits | undefined;
  /**
   * A random value that tells the run from others that have had its id. Step keys derive from it. Missing in format 1.
   */
  readonly token?: string | undefined;
  /** Set if the run has a `key` whose runs execute one at a time. */
  readonly isOrdered?: true | undefined;
  /**
   * Set if a `waitFor` skips the events that calls with other names had received before it. Earlier releases omitted
   * it, and their runs skip only the events of calls with the same name.
   */
  readonly eventsOnce?: true | undefined;
  /** The run's tags, omitted if it has none. */
  readonly tags?: readonly string[] | undefined;
  /** Set for a child run: its parent, and the parent's `wf.child()` call that started it. */
  readonly parent?: Parent | undefined;
  readonly origin?: Origin | undefined;
  /** The origin of the first triggered run with this id, if `startWith` has replaced that run. */
  readonly firstOrigin?: Origin | undefined;
  /** The run is cancelled if it has not finished by `atMs`. `ms` is the `deadlineMs` that the run was started with. */
  readonly deadline?: { readonly atMs: number; readonly ms: number } | undefined;
  /**
   * Set if a signal with `startWith` has started this run in place of a finished run with the same id. The first worker
   * that claims this run drops the old run's records, stores `context` on the job, and removes this field.
   */
  readonly replacing?: Pick<SignalStart, 'context'> | undefined;
  /** Describes the latest `wf.restart()`. It is also set if this run has replaced an earlier run with the same id. */
  readonly restart?: Restart | undefined;
  /** The latest redrive that has changed the journal since the last restart. */
  readonly redrive?: Redrive | undefined;
}

/**
 * The JSON text that means "no progress". A run that replaces another run stores it to clear the old run's progress,
 * because a store can overwrite a job's progress but cannot remove it.
 */
export const NO_PROGRESS = '"quorate/no-progress"';

export const QUEUE_PREFIX = 'workflow/';
export const queueOf = (workflow: string): string => QUEUE_PREFIX + workflow;
/** The name of the queue whose jobs are the signals that were sent in a transaction. */
export const signalQueueOf = (workflow: string): string => `workflow-signals/${workflow}`;

export const jobIdOf = (workflow: string, id: string): string => storedIdOf(queueOf(workflow), id);

/**
 * Builds the job of a new run.
 *
 * @param caller The caller whose context is stored with the job. Defaults to the caller that `options` names, or else
 * to the code that is calling now.
 */
export function runJob(
  { env, values, hooks }: Pick<Context<unknown>, 'env' | 'values' | 'hooks'>,
  workflow: string,
  run: Omit<RunData, 'format' | 'isOrdered' | 'tags'>,
  options: JobOptionsFor<'start'> & Pick<RunData, 'tags'> & OnBehalf & Requested,
  caller: Caller = hooks.callerOf(options),
): NewQueueJob {
  const { key, keyConcurrentMax, tags, [REQUESTED_AT]: atMs } = options;
  const isOrdered = key !== undefined && (keyConcurrentMax ?? 1) === 1;
  const data: RunData = {
    format: FORMAT,
    ...run,
    token: run.token ?? randomId(env),
    eventsOnce: true,
    tags: checkTags(tags),
    ...(isOrdered && { isOrdered }),
    ...(atMs !== undefined && { origin: { atMs } }),
  };
  const text = checkSize('the input', JSON.stringify(values.pack(data, ['input'])), JOB_MAX_BYTES);
  return Object.assign(newJob(env, text, jobOptionsFor('start', options), '', caller), {
    id: jobIdOf(workflow, run.id),
    isNamed: true,
    version: run.version || undefined,
    terms: termsOf(data, key),
  });
}

/**
 * Returns the run id of the child that a call starts. Runs in format 1 also use the result as a step's idempotency key.
 * The result is unique for each call even if `id` contains slashes, because `workflow` and the escaped call name
 * contain none.
 */
export function keyOf(workflow: string, id: string, { name, occurrence }: WorkflowCallId, epoch: number = 0): string {
  const segment = name.replace(/[%/~]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);
  return `${workflow}/${id}/${segment}${occurrence === undefined ? '' : `~${occurrence + 1}`}${epoch === 0 ? '' : `~r${epoch}`}`;
}

/**
 * The idempotency key of a step or a compensation: 32 hexadecimal digits, or a readable path if the run has format 1.
 */
export function stepKeyOf(workflow: string, run: RunData, call: WorkflowCallId, epoch: number = 0): string {
  const { id, token } = run;
  if (lacksToken(run)) return `${keyOf(workflow, id, call, epoch)}${call.type === 'compensation' ? '~undo' : ''}`;
  return fingerprintOf([JSON.stringify([token, workflowCallKey(call), ...(epoch === 0 ? [] : [epoch])])]).slice(0, 32);
}

/**
 * Derives a child's token from its parent's token. A failover can make the parent start the child again. With a random
 * token, the child's steps would then get different idempotency keys.
 */
export const childTokenOf = (parent: RunData, call: WorkflowCallId, epoch: number): string | undefined =>
  parent.token && stepKeyOf('', parent, call, epoch);

/**
 * Returns a copy of an input or a signal's value, as it will be read back from the store. Throws if the value is too
 * large, or if storing would change it.
 */
export const storableInput = (what: string, value: unknown): unknown =>
  storedCopy(what, value, { maxBytes: VALUE_MAX_BYTES });

/** Returns a copy of a result as it will be read back from the store. Unlike `storableInput`, it drops methods. */
export const storable = (what: string, value: unknown): unknown =>
  storedCopy(what, value, { maxBytes: VALUE_MAX_BYTES, dropsMethods: true });

/** A {@link RunData} as it is stored. If a codec has encoded the input, it is in `$input` instead of `input`. */
export interface RunPayload extends RunData {
  readonly $input?: unknown;
}

/** Reads the payload of a run without decoding its input. */
export const payloadOf = (job: { readonly data: string }): RunPayload => JSON.parse(job.data) ?? {};

/** Like `payloadOf`, for the payload of a job that may be missing or may not be a run. */
export const fieldsIn = (payload: string = '{}'): Partial<RunPayload> => payloadOf({ data: payload });

/** Whether a payload is that of a run. A job that another program has added to the workflow's queue may be none. */
export const isRun = (fields: Partial<RunPayload>): fields is RunPayload => typeof fields.format === 'number';

/** Returns the id that the run of a job was started with, or the job's own id if it is not a run. */
export const runIdOf = (job: { readonly id: string; readonly data: string }): string => fieldsIn(job.data).id ?? job.id;

/**
 * Returns when a run was started. A run that a `startWith` signal has begun reuses the job of the finished one, so the
 * job's `addedAtMs` is then too early.
 */
export const startedAtMsOf = (
  { addedAtMs }: { readonly addedAtMs: number },
  { origin }: Pick<RunData, 'origin'>,
): number => Math.max(addedAtMs, origin?.atMs ?? 0);

/** The inverse of `runJob`. Fields are missing if the job is not a run. */
export const runDataOf = (values: Values, job: { readonly data: string }, reading: Reading): Partial<RunData> =>
  values.unpack(fieldsIn(job.data), ['input'], reading);

export const abortError = (code: 'cancelled' | 'terminated', workflow: string, id: string): ErrorDetails => ({
  name: 'AbortError',
  code,
  message: `run ${id} of workflow ${workflow} was ${code}`,
});

export const cancelMessage = (workflow: string, id: string, atMs: number): Cancellation => ({
  kind: 'cancel',
  id: 'cancel',
  error: abortError('cancelled', workflow, id),
  atMs,
});

export const resultMessage = (
  { call, epoch }: Pick<Parent, 'call' | 'epoch'>,
  outcome: Outcome,
  atMs: number,
): Message => ({
  kind: 'result',
  id: workflowCallKey(call),
  call,
  outcome,
  atMs,
  ...(epoch && { epoch }),
});

/** The views of a run that the application gets. */
import { type WorkflowCallId, type WorkflowCallType, workflowCallKey } from '@quorate/patterns/transactions';
import type { QueueJobState, StoredQueueJob } from '../../ports/queue-store.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { byteLength } from '../../runtime/values/size.ts';
import type { Values } from '../../runtime/values/values.ts';
import {
  type Entry,
  keyOf,
  type Message,
  messageKey,
  outcomeOf,
  type RunFailure,
  runDataOf,
} from './storage/format.ts';

/**
 * The state of a run.
 *
 * - `queued`: it waits for a worker or for its key.
 * - `running`: a worker is executing it.
 * - `waiting`: it waits for a time, a signal, a child or the limits of a step.
 * - `stuck`: it cannot continue until someone fixes the cause and redrives it.
 * - `completed`: its function has returned.
 * - `failed`, `cancelled`: its function has thrown, or it was cancelled. Its compensations have run.
 * - `terminated`: it was stopped without compensation.
 */
export type WorkflowRunState =
  | 'queued'
  | 'running'
  | 'waiting'
  | 'stuck'
  | 'completed'
  | 'failed'
  | 'cancelled'
  | 'terminated';

export const JOB_STATES: Readonly<Record<WorkflowRunState, QueueJobState>> = {
  queued: 'waiting',
  running: 'running',
  waiting: 'delayed',
  stuck: 'dead',
  completed: 'completed',
  failed: 'cancelled',
  cancelled: 'cancelled',
  terminated: 'cancelled',
};

/** A run as {@link WorkflowRuns.list} returns it. */
export interface WorkflowRunSummary<I = unknown, R = unknown> {
  /** The id that it was started with. */
  readonly id: string;
  /** The current state. */
  readonly state: WorkflowRunState;
  /** The version of the function that executes it. */
  readonly version: number;
  /** The input. */
  readonly input: I;
  /** The key that it was started with. */
  readonly key: string | undefined;
  /** The run that started it as a child. */
  readonly parent: { readonly workflow: string; readonly id: string } | undefined;
  /** When `start()` was called. */
  readonly startedAt: Date;
  /** When it finished or became stuck. */
  readonly finishedAt: Date | undefined;
  /** The latest value of `wf.progress()`. */
  readonly progress: unknown;
  /** What the function returned. */
  readonly result: R | undefined;
  /** Why it has not completed, if it has finished or is stuck, or if no worker has its version. */
  readonly error: string | undefined;
  /** The class name, stack and causes of that error, if it has finished. */
  readonly errorDetails: ErrorDetails | undefined;
  /** True if `input` and `result` are left out, because one of them exceeds the `valueMaxBytes` of `list()`. */
  readonly isAbridged?: true;
}

/** One call in the timeline of a run. A step appears once an attempt has ended, or has run for a second or two. */
export interface WorkflowStepInfo {
  /** Which method of `wf` was called, or `compensation`. */
  readonly type: WorkflowCallType;
  /** The name of the call. A compensation has that of the call which it undoes. */
  readonly name: string;
  /** `abandoned` means that the call was cancelled: by `cancel()`, by `wf.race()`, or by the end of the function. */
  readonly state: 'running' | 'waiting' | 'retrying' | 'done' | 'timed-out' | 'failed' | 'abandoned';
  /** When it began. */
  readonly startedAt: Date;
  /** When it ended. */
  readonly finishedAt: Date | undefined;
  /** The end of a sleep, the timeout of a receive, or the time of the next attempt. */
  readonly dueAt: Date | undefined;
  /** What it returned. */
  readonly result: unknown;
  /** Its failed attempts, oldest first. */
  readonly failures: readonly { readonly at: Date; readonly error: ErrorDetails }[];
  /** The run of a child. */
  readonly child: { readonly workflow: string; readonly id: string } | undefined;
}

/** A run with its timeline, from {@link WorkflowRuns.get}. */
export interface WorkflowRunInfo<I = unknown, R = unknown> extends WorkflowRunSummary<I, R> {
  /** Its calls, in the order in which they were first recorded. */
  readonly steps: readonly WorkflowStepInfo[];
  /** The signals that it has been sent and has not received. */
  readonly signals: readonly { readonly name: string; readonly value: unknown; readonly sentAt: Date }[];
  /** When `cancel()` was called. */
  readonly cancelledAt: Date | undefined;
  /** True if the journal is too large to be read, so that later steps and signals are missing. */
  readonly isTruncated: boolean;
}

export function summaryOf<I, R>(values: Values, workflow: string, job: StoredQueueJob): WorkflowRunSummary<I, R> {
  const { id = job.id, version = 0, input, parent } = runDataOf(values, job, 'inspect');
  const outcome = outcomeOf(values, workflow, id, job);
  const errorDetails = outcome?.kind === 'failed' ? outcome.error : undefined;
  return {
    id,
    state: stateOf(job),
    version,
    input: input as I,
    key: job.key,
    parent: parent && { workflow: parent.workflow, id: parent.id },
    startedAt: new Date(job.addedAtMs),
    finishedAt: job.finishedAtMs === undefined ? undefined : new Date(job.finishedAtMs),
    progress: values.inspect(job.progress),
    result: outcome?.kind === 'done' ? (outcome.value as R) : undefined,
    error: job.state === 'dead' ? values.inspectText(job.error) : errorDetails?.message,
    errorDetails,
  };
}

export function abridged<I, R>(
  summary: WorkflowRunSummary<I, R>,
  job: StoredQueueJob,
  valueMaxBytes: number,
): WorkflowRunSummary<I, R> {
  const exceeds = (text: string = ''): boolean => byteLength(text) > valueMaxBytes;
  // The payload also has the id and the parent, so it is only an upper bound for the input.
  const inputText = (): string | undefined => {
    const { input, $input } = JSON.parse(job.data) ?? {};
    return JSON.stringify($input ?? input);
  };
  const isLarge = (exceeds(job.data) && exceeds(inputText())) || (job.state === 'completed' && exceeds(job.result));
  return isLarge ? { ...summary, input: undefined as I, result: undefined, isAbridged: true } : summary;
}

export function stateOf({ state, result }: Pick<StoredQueueJob, 'state' | 'result'>): WorkflowRunState {
  if (state === 'cancelled') return (JSON.parse(result ?? '{}') as Partial<RunFailure>).state ?? 'terminated';
  return (
    { waiting: 'queued', delayed: 'waiting', running: 'running', dead: 'stuck', completed: 'completed' } as const
  )[state];
}

type Step = { -readonly [Field in keyof WorkflowStepInfo]: WorkflowStepInfo[Field] };

export function timelineOf(
  workflow: string,
  { id, state }: WorkflowRunSummary,
  journal: readonly Entry[],
  inbox: readonly Message[],
): Pick<WorkflowRunInfo, 'steps' | 'signals' | 'cancelledAt'> {
  const steps = new Map<string, Step>();
  const received = new Set<number | undefined>();
  const abandonOpen = (): void => {
    for (const step of steps.values())
      if (step.finishedAt === undefined) Object.assign(step, { state: 'abandoned', dueAt: undefined });
  };
  for (const entry of journal) {
    if (!('call' in entry)) {
      // In the first format, a call that was given up has no entry for that.
      if (entry.kind === 'cancelled' || entry.kind === 'aborted') abandonOpen();
      continue;
    }
    const { call, atMs } = entry;
    const step = steps.get(workflowCallKey(call)) ?? begun(call, atMs - (entry.tookMs ?? 0));
    steps.set(workflowCallKey(call), step);
    // A transaction's `running` entry can follow its outcome.
    if (step.finishedAt !== undefined) continue;
    received.add(entry.message);
    step.dueAt = 'untilMs' in entry && entry.untilMs !== undefined ? new Date(entry.untilMs) : undefined;
    if ('error' in entry && entry.error !== undefined)
      step.failures = [...step.failures, { at: new Date(atMs), error: entry.error }];
    if (entry.kind === 'waiting' && entry.workflow)
      step.child = { workflow: entry.workflow, id: keyOf(workflow, id, call) };
    if (entry.kind === 'done' || entry.kind === 'failed' || entry.kind === 'abandoned')
      step.finishedAt = new Date(atMs);
    if (entry.kind === 'done') step.result = entry.value;
    const isTimeout = entry.kind === 'done' && call.type === 'receive' && entry.message === undefined;
    step.state = isTimeout ? 'timed-out' : entry.kind === 'retry' ? 'retrying' : entry.kind;
  }
  if (JOB_STATES[state] === 'completed' || JOB_STATES[state] === 'cancelled') abandonOpen();
  const ids = new Set<string>();
  const signals = inbox.flatMap((message, position) => {
    if (ids.size === ids.add(messageKey(message)).size || message.kind !== 'signal' || received.has(position))
      return [];
    return { name: message.name, value: message.value, sentAt: new Date(message.atMs) };
  });
  const cancel = inbox.find(({ kind }) => kind === 'cancel');
  return { steps: [...steps.values()], signals, cancelledAt: cancel && new Date(cancel.atMs) };
}

const begun = ({ type, name }: WorkflowCallId, atMs: number): Step => ({
  ...{ type, name, state: 'waiting', startedAt: new Date(atMs), finishedAt: undefined, dueAt: undefined },
  ...{ result: undefined, failures: [], child: undefined },
});

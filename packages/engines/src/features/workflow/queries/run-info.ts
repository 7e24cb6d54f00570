/** The types and functions that describe a run to the application: its state, its summary and its timeline. */

import {
  continuedJournal,
  type WorkflowCallId,
  type WorkflowCallType,
  workflowCallKey,
  workflowTraitsOf,
} from '@quorate/patterns/workflow';
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { byteLength } from '../../../runtime/values/size.ts';
import type { Values } from '../../../runtime/values/values.ts';
import { historyIn } from '../../queue-jobs/new-jobs.ts';
import type { WorkflowRunState } from '../definition/run-state.ts';
import { isObsolete } from '../storage/format/generations.ts';
import { JOB_STATES, outcomeOf, stateOf, stuckOf } from '../storage/format/outcome.ts';
import {
  type Entry,
  keyOf,
  NO_PROGRESS,
  payloadOf,
  runDataOf,
  type Signal,
  startedAtMsOf,
} from '../storage/format/run.ts';
import { UnreadSignals } from '../storage/format/unread-signals.ts';
import type { Snapshot } from '../storage/snapshot.ts';

/** A run as {@link WorkflowRuns.list} returns it. */
export interface WorkflowRunSummary<I = unknown, R = unknown> {
  /** The id that it was started with. */
  readonly id: string;
  /** The current state. */
  readonly state: WorkflowRunState;
  /**
   * The version of the workflow function that executes the run. If the run was started by a process without the
   * workflow's code, the version is 0 until a worker claims the run.
   */
  readonly version: number;
  /** The input. */
  readonly input: I;
  /** The key that it was started with. */
  readonly key: string | undefined;
  /** The tags that it was started with. */
  readonly tags: readonly string[];
  /** The run that started it as a child. */
  readonly parent: { readonly workflow: string; readonly id: string } | undefined;
  /** The event that started the run, if a trigger started it. */
  readonly trigger?: { readonly stream: string; readonly position: number };
  /** When `start()` was called. */
  readonly startedAt: Date;
  /** When its `deadlineMs` ends. */
  readonly deadlineAt: Date | undefined;
  /**
   * The number of times that the run has called `wf.restart()`. The input and the timeline are those since the last
   * restart.
   */
  readonly restarts: number;
  /** When it finished or became stuck. */
  readonly finishedAt: Date | undefined;
  /** The latest value of `wf.progress()`. */
  readonly progress: unknown;
  /** What the function returned. */
  readonly result: R | undefined;
  /**
   * Why the run has failed, was stopped or is stuck. For a queued run, it reports that no worker has the run's version,
   * if that is the case.
   */
  readonly error: string | undefined;
  /** The class name, stack and causes of the error that `error` describes, if one was thrown. */
  readonly errorDetails: ErrorDetails | undefined;
  /** The last error of a step that is being retried, or why workers leave the run to others with newer code. */
  readonly retrying?: ErrorDetails;
  /** True if `input` and `result` are left out, because one of them exceeds the `valueMaxBytes` of `list()`. */
  readonly isAbridged?: true;
}

/** One call in the timeline of a run. A step appears once an attempt has ended, or has run for a second or two. */
export interface WorkflowStepInfo {
  /** Which method of `wf` was called, or `compensation`. */
  readonly type: WorkflowCallType;
  /** The name of the call. A compensation has the name of the call that it undoes. */
  readonly name: string;
  /** The number of this call among those with its name, from 1. For `fromStep`, write `name#occurrence`. */
  readonly occurrence: number;
  /** Set if a redrive has replaced it with a later call in the timeline. */
  readonly isSuperseded?: true;
  /** `abandoned` means that the call was cancelled: by `cancel()`, by `wf.race()`, or by the end of the function. */
  readonly state: 'running' | 'waiting' | 'retrying' | 'done' | 'timed-out' | 'failed' | 'abandoned';
  /** When it began. */
  readonly startedAt: Date;
  /** When it ended. */
  readonly finishedAt: Date | undefined;
  /** The end of a sleep, the timeout of a wait, or the time of the next attempt. */
  readonly dueAt: Date | undefined;
  /** What it returned. */
  readonly result: unknown;
  /** Its failed attempts, oldest first. */
  readonly failures: readonly { readonly at: Date; readonly error: ErrorDetails }[];
  /** The child run that this call has started, if any. */
  readonly child: { readonly workflow: string; readonly id: string } | undefined;
  /**
   * For a `waitFor`: the stream and key that it waits for, and the position of the event that it has received. While it
   * waits, `passedOver` is the position of a match that it has skipped, because a call with another name had received
   * it.
   */
  readonly event?: {
    readonly stream: string;
    readonly key: string;
    readonly position?: number;
    readonly passedOver?: number;
  };
}

/** A run with its timeline, from {@link WorkflowRuns.get}. */
export interface WorkflowRunInfo<I = unknown, R = unknown> extends WorkflowRunSummary<I, R> {
  /** Its calls, in the order in which they were first recorded. */
  readonly steps: readonly WorkflowStepInfo[];
  /** The signals that it has been sent and has not received. */
  readonly signals: readonly {
    readonly name: string;
    readonly value: unknown;
    readonly sentAt: Date;
    /** Set if it was sent with `request()`. */
    readonly isRequest?: true;
    /** Why the run will never receive this signal. Set only for signals sent from the dashboard. */
    readonly error?: string;
  }[];
  /** The times at which the run was redriven. A redrive that only resumes a stuck run is not listed. */
  readonly redrivenAt: readonly Date[];
  /** When `cancel()` was called. */
  readonly cancelledAt: Date | undefined;
  /** True if the journal is too large to be read, so that later steps and signals are missing. */
  readonly isTruncated: boolean;
}

export function summaryOf<I, R>(values: Values, workflow: string, job: StoredQueueJob): WorkflowRunSummary<I, R> {
  const data = runDataOf(values, job, 'inspect');
  const { id = job.id, version = 0, input, tags = [], parent, origin, deadline, restart } = data;
  const outcome = outcomeOf(values, workflow, id, job);
  const defect = job.state === 'dead' ? stuckOf(values.inspectText(job.error)) : undefined;
  const isOpen = job.finishedAtMs === undefined;
  const retried = isOpen ? historyIn(values, job.options).errors?.at(-1)?.error : undefined;
  const errorDetails = outcome?.kind === 'failed' ? outcome.error : defect?.error;
  return {
    id,
    state: stateOf(job),
    version,
    input: input as I,
    key: job.key,
    tags,
    parent: parent && { workflow: parent.workflow, id: parent.id },
    ...(origin?.event && { trigger: origin.event }),
    startedAt: new Date(startedAtMsOf(job, data)),
    deadlineAt: deadline && new Date(deadline.atMs),
    restarts: restart?.count ?? 0,
    finishedAt: job.finishedAtMs === undefined ? undefined : new Date(job.finishedAtMs),
    progress: data.replacing || job.progress === NO_PROGRESS ? undefined : values.inspect(job.progress),
    result: outcome?.kind === 'done' ? (outcome.value as R) : undefined,
    error: defect?.stuck ?? errorDetails?.message,
    errorDetails,
    ...(retried && { retrying: retried }),
  };
}

export function abridged<I, R>(
  summary: WorkflowRunSummary<I, R>,
  job: StoredQueueJob,
  valueMaxBytes: number,
): WorkflowRunSummary<I, R> {
  const exceeds = (text: string = ''): boolean => byteLength(text) > valueMaxBytes;
  // The payload (`job.data`) contains more than the input. So if the payload is too large, measure the input alone.
  const inputText = (): string | undefined => {
    const { input, $input } = payloadOf(job);
    return JSON.stringify($input ?? input);
  };
  const isLarge = (exceeds(job.data) && exceeds(inputText())) || (job.state === 'completed' && exceeds(job.result));
  return isLarge ? { ...summary, input: undefined as I, result: undefined, isAbridged: true } : summary;
}

type Step = { -readonly [Field in keyof WorkflowStepInfo]: WorkflowStepInfo[Field] };

type Lists = Pick<Snapshot, 'job' | 'journal' | 'inbox'>;

const WAIT_ENDED = 'the wait that it was sent to has ended';

/** Returns the signals that a run has been sent and has not received. */
export function unreadOf({ job, journal, inbox }: Lists): Signal[] {
  const data = payloadOf(job);
  const unread = new UnreadSignals();
  const { spent, entries } = continuedJournal(journal);
  for (const entry of [...spent, ...entries]) unread.addEntry(entry);
  for (const [position, message] of inbox.entries()) unread.addMessage(message, isObsolete(data, message, position));
  const signals = Array.from(unread.positions, (position) => inbox[position] as Signal);
  // A restart copies unreceived signals to the end of the inbox, possibly after newer ones. So sort by send time.
  return data.restart === undefined ? signals : signals.sort((a, b) => a.atMs - b.atMs);
}

/**
 * Builds a run's timeline from its journal and inbox.
 *
 * @param rejections Why the schema has rejected an operator's signal, by signal id. From `rejectionsOf`.
 */
export function timelineOf(
  workflow: string,
  { id, state }: WorkflowRunSummary,
  { job, journal, inbox }: Lists,
  rejections?: ReadonlyMap<string, string>,
): Pick<WorkflowRunInfo, 'steps' | 'signals' | 'cancelledAt' | 'redrivenAt'> {
  const timeline: Step[] = [];
  const redrivenAt: Date[] = [];
  const steps = new Map<string, Step>();
  const abandonOpen = (): void => {
    for (const step of steps.values())
      if (step.finishedAt === undefined) Object.assign(step, { state: 'abandoned', dueAt: undefined });
  };
  for (const [index, entry] of journal.entries()) {
    if (entry.kind === 'redriven') {
      redrivenAt.push(new Date(entry.atMs));
      abandonOpen();
      supersede(steps, journal.slice(0, index + 1));
    }
    if (!('call' in entry)) {
      // A journal in storage format 1 has no `abandoned` entries. So count the open calls as abandoned when the run is
      // cancelled or fails.
      if (entry.kind === 'cancelled' || entry.kind === 'aborted') abandonOpen();
      continue;
    }
    const { call, atMs } = entry;
    const step = steps.get(workflowCallKey(call)) ?? begun(call, atMs - (entry.tookMs ?? 0));
    if (!steps.has(workflowCallKey(call))) timeline.push(step);
    steps.set(workflowCallKey(call), step);
    // Ignore the entries that follow a call's outcome. If a step stores its outcome in a transaction, its `running`
    // entry can come after that outcome in the journal.
    if (step.finishedAt !== undefined) continue;
    step.dueAt = 'untilMs' in entry && entry.untilMs !== undefined ? new Date(entry.untilMs) : undefined;
    if ('error' in entry && entry.error !== undefined)
      step.failures = [...step.failures, { at: new Date(atMs), error: entry.error }];
    if (entry.kind === 'waiting' && entry.workflow)
      step.child = { workflow: entry.workflow, id: keyOf(workflow, id, call, entry.epoch) };
    if (entry.kind === 'done' || entry.kind === 'failed' || entry.kind === 'abandoned')
      step.finishedAt = new Date(atMs);
    if (entry.kind === 'done') step.result = entry.value;
    if (entry.event !== undefined) step.event = entry.event;
    const { takesSignal, takesEvent } = workflowTraitsOf(call);
    const isTimeout =
      entry.kind === 'done' && (takesSignal || takesEvent) && (entry.message ?? entry.event) === undefined;
    step.state = isTimeout ? 'timed-out' : entry.kind === 'retry' ? 'retrying' : entry.kind;
  }
  if (JOB_STATES[state] === 'completed' || JOB_STATES[state] === 'cancelled') abandonOpen();
  const data = payloadOf(job);
  const signals = unreadOf({ job, journal, inbox }).map(({ id, name, value, atMs, replyTo, wait }) => {
    const hasEnded = wait !== undefined && steps.get(wait)?.finishedAt !== undefined;
    const error = rejections?.get(id) ?? (hasEnded ? WAIT_ENDED : undefined);
    const signal = { name, value, sentAt: new Date(atMs), ...(error !== undefined && { error }) };
    return replyTo === undefined ? signal : { ...signal, isRequest: true as const };
  });
  const cancel = inbox.find((message, position) => message.kind === 'cancel' && !isObsolete(data, message, position));
  return { steps: timeline, signals, redrivenAt, cancelledAt: cancel && new Date(cancel.atMs) };
}

/**
 * Marks as superseded, and removes from `steps`, the calls that a redrive makes again. `journal` ends with that
 * redrive's entry.
 */
function supersede(steps: Map<string, Step>, journal: readonly Entry[]): void {
  const { entries, kept } = continuedJournal(journal);
  const remaining = new Set(entries.flatMap((entry) => ('call' in entry ? workflowCallKey(entry.call) : [])));
  for (const [key, step] of steps) {
    if (remaining.has(key) || kept.has(key)) continue;
    step.isSuperseded = true;
    steps.delete(key);
  }
}

const begun = ({ type, name, occurrence = 0 }: WorkflowCallId, atMs: number): Step => ({
  type,
  name,
  occurrence: occurrence + 1,
  state: 'waiting',
  startedAt: new Date(atMs),
  finishedAt: undefined,
  dueAt: undefined,
  result: undefined,
  failures: [],
  child: undefined,
});

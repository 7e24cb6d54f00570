/**
 * Builds the plan of a redrive for the application. To the kernel's plan, it adds the step keys, the calls of child
 * runs, and the reason for any refusal.
 */

import {
  continuedJournal,
  describeWorkflowCall,
  type PlannedCall,
  planRedrive,
  type RedriveChoices,
  type WorkflowCallId,
  type WorkflowRedrive,
  workflowCallKey,
  workflowTraitsOf,
} from '@quorate/patterns/workflow';
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import type { WorkflowRedriveOptions } from '../definition/options.ts';
import type { WorkflowRunState } from '../definition/run-state.ts';
import type { WorkflowStepInfo } from '../queries/run-info.ts';
import { nextEpochOf } from '../storage/format/generations.ts';
import {
  type ChildRun,
  type Entry,
  jobIdOf,
  keyOf,
  payloadOf,
  type RunData,
  stepKeyOf,
} from '../storage/format/run.ts';
import { type RunStore, RunStores } from '../storage/run-store.ts';

/** One call in a {@link WorkflowRedrivePlan}. */
export interface WorkflowPlannedCall
  extends Pick<WorkflowStepInfo, 'type' | 'name' | 'occurrence'>,
    Pick<PlannedCall, 'action' | 'reason' | 'isUndecided' | 'hasFailed'> {
  /** The idempotency key of a step or transaction after the redrive, or the id of a child's run. */
  readonly key: string | undefined;
  /** The descendant run that made this call. Undefined if the call belongs to the redriven run itself. */
  readonly run: { readonly workflow: string; readonly id: string } | undefined;
}

/** What a redrive would do, from {@link WorkflowRuns.redrivePlan}. */
export interface WorkflowRedrivePlan {
  /**
   * The calls of the run, and of the child runs that the redrive would continue. Empty if the redrive would only resume
   * a stuck run where it stopped.
   */
  readonly calls: readonly WorkflowPlannedCall[];
  /** A human-readable description of what runs again. */
  readonly summary: string;
  /** A later run with the same ordered key, whose work the redrive could overwrite. `outOfOrder` accepts that. */
  readonly laterRun: { readonly id: string; readonly state: WorkflowRunState } | undefined;
  /** The message of the error with which `redrive()` would reject. Undefined if it would not reject. */
  readonly refusal: string | undefined;
}

export interface Proposal {
  readonly job: StoredQueueJob;
  /**
   * The redrive's options, to be stored in the run's payload. Undefined if the redrive only resumes a stuck run and
   * leaves its journal unchanged.
   */
  readonly choices: RedriveChoices | undefined;
  readonly plan: WorkflowRedrivePlan;
  readonly error: EngineError | undefined;
  /** True if the redrive would not run any call again. */
  readonly isIdle: boolean;
}

const NAMES_SHOWN = 20;
const CHILDREN_AT_ONCE = 100;

const DOUBTS: Partial<Record<PlannedCall['reason'], string>> = {
  'after-compensated': 'came after a call that was compensated',
  'signal-after-compensated':
    "got a signal or an event after a call that was compensated: 'keep' delivers it again, and 'repeat' waits for a new one",
  cleanup: 'cleaned up after the failure',
  'before-cleanup': 'may have been undone by that',
  'after-failure': 'came after the failure, and must not be kept if a catch or finally block made the call',
};

/**
 * Plans the redrive that is requested in `data.redrive`, part of the run's payload. Returns the `redriven` entry to
 * append to the journal, and the planned calls. Returns undefined if no redrive is requested, or if the journal's
 * `entries` already record it.
 */
export function pendingRedrive(
  data: Pick<RunData, 'redrive' | 'restart'>,
  entries: readonly Entry[],
  atMs: number,
): { readonly entry: WorkflowRedrive; readonly calls: readonly CallWithEpoch[] } | undefined {
  const { redrive } = data;
  if (redrive === undefined || entries.findLast((entry) => entry.kind === 'redriven')?.epoch === redrive.epoch) return;
  const { calls, stored } = planOf(data, entries, redrive);
  return { entry: { kind: 'redriven', atMs, epoch: redrive.epoch, plan: stored }, calls };
}

/** A planned call, with the epoch that it had before this redrive. */
export type CallWithEpoch = PlannedCall & { readonly epoch: number };

function planOf({ restart }: Pick<RunData, 'restart'>, entries: readonly Entry[], choices: RedriveChoices) {
  const journal = continuedJournal(entries);
  const { calls, stored } = planRedrive(journal, choices, partsOf);
  const epochOf = (id: WorkflowCallId): number => journal.epochs.get(workflowCallKey(id)) ?? restart?.epoch ?? 0;
  return { stored, calls: calls.map((call): CallWithEpoch => ({ ...call, epoch: epochOf(call.id) })) };
}

function partsOf({ name, message, cause, errors }: ErrorDetails): { texts: string[]; isCollected: boolean } {
  const inner = [cause ?? [], errors ?? []].flat().map(partsOf);
  return {
    texts: [`${name}: ${message}`, ...inner.flatMap(({ texts }) => texts)],
    isCollected: errors !== undefined || inner.some(({ isCollected }) => isCollected),
  };
}

export function proposeResumption(job: StoredQueueJob): Proposal {
  const plan = { calls: [], summary: 'The run resumes where it stopped.', laterRun: undefined, refusal: undefined };
  return { job, choices: undefined, plan, error: undefined, isIdle: false };
}

export async function proposeRedrive(
  store: RunStore,
  job: StoredQueueJob,
  entries: readonly Entry[],
  { fromStep, afterUndone, calls: which }: WorkflowRedriveOptions,
): Promise<Proposal> {
  const run = `run ${payloadOf(job).id} of workflow ${store.workflow}`;
  const rewound = fromStep === undefined ? undefined : rewoundCall(run, entries, fromStep);
  const choices = { rewound, afterUndone, calls: which };
  const family: Family = { calls: [], deleted: [], running: [], hasWork: false };
  await addRun(family, store, job, entries, choices, undefined);
  const { calls, hasWork } = family;
  const error = refusalOf(run, family, afterUndone === 'keep');
  const plan = { calls, summary: summaryOf(family), laterRun: undefined, refusal: error?.message };
  return { job, choices, plan, error, isIdle: !hasWork };
}

/** The combined plan of a run and of the descendants that its redrive continues. */
interface Family {
  readonly calls: WorkflowPlannedCall[];
  /** The calls whose child run has been deleted, so that the redrive cannot continue it. */
  readonly deleted: WorkflowPlannedCall[];
  /** The calls whose child run the redrive would replace while it is still running. */
  readonly running: WorkflowPlannedCall[];
  hasWork: boolean;
}

async function addRun(
  family: Family,
  { context, workflow, timeoutMs }: RunStore,
  job: StoredQueueJob,
  entries: readonly Entry[],
  choices: RedriveChoices,
  run: ChildRun | undefined,
): Promise<void> {
  const data = payloadOf(job);
  const children: (ChildRun & { readonly call: WorkflowPlannedCall; readonly isOpen: boolean })[] = [];
  for (const { id, action, reason, isUndecided, hasFailed, isOpen, ...own } of planOf(data, entries, choices).calls) {
    const epoch = action === 'repeat' ? nextEpochOf(data) : own.epoch;
    const { work } = workflowTraitsOf(id);
    const childId = work === 'child' ? keyOf(workflow, data.id, id, epoch) : undefined;
    const key = work === 'attempts' ? stepKeyOf(workflow, data, id, epoch) : childId;
    const call = {
      type: id.type,
      name: id.name,
      occurrence: (id.occurrence ?? 0) + 1,
      action,
      reason,
      isUndecided,
      hasFailed,
      key,
      run,
    };
    family.calls.push(call);
    if (own.workflow !== undefined && action === 'retry')
      children.push({ workflow: own.workflow, id: key!, call, isOpen });
    else family.hasWork ||= action !== 'keep' && reason !== 'signal';
    if (own.workflow !== undefined && action === 'repeat' && isOpen && job.state === 'dead') family.running.push(call);
  }
  for (const [name, group] of Map.groupBy(children, (child) => child.workflow)) {
    const store = context.state(RunStores).of(name, timeoutMs);
    for (let start = 0; start < group.length; start += CHILDREN_AT_ONCE) {
      const some = group.slice(start, start + CHILDREN_AT_ONCE);
      const jobs = await store.jobs(some.map(({ id }) => jobIdOf(name, id)));
      const read = async ({ id, isOpen }: (typeof some)[number]) => {
        const child = jobs.get(jobIdOf(name, id));
        return { child, outline: child?.state === 'cancelled' && !isOpen ? await store.view(child).outline() : [] };
      };
      for (const [index, { child, outline }] of (await Promise.all(some.map(read))).entries()) {
        const { id, call } = some[index]!;
        if (child === undefined) family.deleted.push(call);
        else await addRun(family, store, child, outline, { ...choices, rewound: undefined }, { workflow: name, id });
        family.hasWork ||= call.reason !== 'failed' || outline.length === 0;
      }
    }
  }
}

function listOf(calls: readonly WorkflowPlannedCall[]): string {
  const names = calls.slice(0, NAMES_SHOWN).map(({ type, name, occurrence, run }) => {
    const call = describeWorkflowCall({ type, name, occurrence: occurrence - 1 || undefined });
    return run === undefined ? call : `${call} of run ${run.id}`;
  });
  return names.join(', ') + (calls.length > NAMES_SHOWN ? ` and ${calls.length - NAMES_SHOWN} more` : '');
}

function summaryOf({ calls, hasWork }: Family): string {
  const {
    keep = [],
    retry,
    repeat,
    wait,
  } = Object.groupBy(calls, ({ action, reason }) =>
    action === 'repeat' && reason === 'signal-after-compensated' ? 'wait' : action,
  );
  const failed = keep.filter(({ hasFailed }) => hasFailed);
  const work = hasWork
    ? [
        repeat && `Runs again with a new key: ${listOf(repeat)}.`,
        retry && `Runs again with the same key: ${listOf(retry)}.`,
        wait && `Waits for a new signal or event: ${listOf(wait)}.`,
        `Kept: ${keep.length} of ${calls.length} calls.`,
      ]
    : ['No call runs again, so the run ends as before unless its code has changed. Pass fromStep to repeat calls.'];
  const left = failed.length > 0 && `Has failed, and runs again only with calls: 'failed': ${listOf(failed)}.`;
  return [...work, left].filter(Boolean).join(' ');
}

function refusalOf(run: string, { calls, deleted, running }: Family, isKeeping: boolean): EngineError | undefined {
  if (running.length > 0) {
    const message = `${run} cannot be rewound while it waits for ${listOf(running)}: cancel or terminate it first`;
    return new EngineError('refused', message, { reason: 'run-stuck' });
  }
  const why =
    deleted.length > 0
      ? `the run of ${listOf(deleted)} has been deleted. Pass fromStep to start it from the beginning`
      : (isKeeping ? whyNotKept : whyUndecided)(calls);
  if (why === undefined) return undefined;
  return new EngineError('refused', `${run} needs a decision before it is redriven: ${why}`, {
    reason: 'redrive-undecided',
  });
}

function whyUndecided(calls: readonly WorkflowPlannedCall[]): string | undefined {
  const doubts = Object.entries(DOUBTS).flatMap(([reason, doubt]) => {
    const listed = calls.filter((call) => call.isUndecided && call.reason === reason);
    return listed.length === 0 ? [] : `${listOf(listed)} ${doubt}`;
  });
  if (doubts.length === 0) return undefined;
  const hasSignal = calls.some(({ isUndecided, reason }) => isUndecided && reason === 'signal-after-compensated');
  const advice = hasSignal ? 'Set afterUndone' : 'Pass fromStep, or set afterUndone';
  return `${doubts.join('; ')}. ${advice} to 'keep' or to 'repeat' for these calls`;
}

function whyNotKept(calls: readonly WorkflowPlannedCall[]): string | undefined {
  const advice = "Pass fromStep, or set afterUndone to 'repeat'";
  const shifting = calls.filter(({ isUndecided }) => isUndecided);
  if (shifting.length > 0)
    return `${listOf(shifting)} cannot be kept, because calls share a name and a result could go to another call. ${advice}`;
  // `afterUndone: 'keep'` keeps two kinds of call: those whose effect may have been undone, and those made after the
  // failure. Refuse the option if the run has both kinds. The operator probably wants to keep only the first kind,
  // because the second may come from a `catch` block.
  const late = calls.filter(({ reason }) => reason === 'after-failure');
  const hasEarlier = calls.some(({ reason }) => reason === 'after-compensated' || reason === 'before-cleanup');
  if (late.length === 0 || !hasEarlier) return undefined;
  return `${listOf(late)} came after the failure, and cannot be kept together with calls that may have been undone. ${advice}`;
}

/**
 * Returns the call that `fromStep` names. If several calls have that name, the caller must add the occurrence, because
 * a wrong guess would repeat work.
 */
function rewoundCall(run: string, stored: readonly Entry[], fromStep: string): WorkflowCallId {
  const { entries, kept } = continuedJournal(stored);
  const made = [...entries, ...kept.values()].flatMap((entry) => ('call' in entry ? entry.call : []));
  const byKey = new Map(made.map((call) => [workflowCallKey(call), call]));
  const calls = [...byKey.values()].filter((call) => workflowTraitsOf(call).isCalled);
  const labelOf = ({ name, occurrence = 0 }: WorkflowCallId): string => `${name}#${occurrence + 1}`;
  const named = calls.filter(({ name }) => name === fromStep);
  if (named.length > 1)
    throw invalid(
      `${run} has ${named.length} calls named ${shown(fromStep)}: pass one from ${shown(labelOf(named[0]!))} to ${shown(labelOf(named.at(-1)!))}`,
    );
  const call = named[0] ?? calls.find((each) => labelOf(each) === fromStep);
  if (call !== undefined) return call;
  const names = [...new Set(calls.map(({ name }) => name))].slice(0, NAMES_SHOWN).map(shown).join(', ');
  throw invalid(`${run} has no call ${shown(fromStep)}${names === '' ? '' : `: fromStep may be ${names}`}`);
}

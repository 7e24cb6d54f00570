/** Lets a stuck or finished run continue. Only its payload changes here: its next worker adds the journal's entry. */
import {
  continuedJournal,
  describeWorkflowCall,
  failedCallOf,
  type WorkflowCallId,
  type WorkflowRedrive,
  workflowCallKey,
} from '@quorate/patterns/transactions';
import type { StoredQueueJob } from '../../ports/queue-store.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { checkKnown, checkName } from '../../runtime/validation/arguments.ts';
import { deadlineOf } from './deadline.ts';
import type { WorkflowRedriveOptions } from './options.ts';
import { JOB_STATES, stateOf } from './run-info.ts';
import { type Entry, isNote, type Redrive, type RunData } from './storage/format.ts';
import { listStartsOf, nextEpochOf } from './storage/generations.ts';
import type { RunStore } from './storage/run-store.ts';

const NAMES_SHOWN = 20;

/** Returns false if the run cannot be continued in its state. */
export async function redriveRun(store: RunStore, jobId: string, options: WorkflowRedriveOptions): Promise<boolean> {
  checkKnown('workflow.redrive', options, { fromStep: true, state: true });
  const { fromStep, state: expected } = options;
  if (fromStep !== undefined) checkName(fromStep, 'fromStep');
  if (expected !== undefined && !Object.hasOwn(JOB_STATES, expected))
    throw invalid(`state must be one of ${Object.keys(JOB_STATES).join(', ')}, not ${shown(expected)}`);
  const job = await store.job(jobId);
  const state = job && stateOf(job);
  if (job === undefined || !hasStopped(job) || state !== (expected ?? state)) return false;
  if (fromStep === undefined && state === 'failed') return reopen(store, job, {});
  if (fromStep === undefined && state !== 'stuck') return false;
  const entries = await outlineOf(store, job);
  if (fromStep !== undefined) return reopen(store, job, { rewound: rewoundCall(store, job, entries, fromStep) });
  const isPaused = entries.at(-1)?.kind === 'paused' && !(await isCancelled(store, job));
  return isPaused ? reopen(store, job, {}) : store.redrive(jobId);
}

/**
 * Continues a child that has ended, for the redrive of its parent.
 *
 * @param wanted The payload with which the parent would start it now. Its input may have changed.
 * @param epoch That of a redrive which the child has not recorded, and which this one replaces.
 */
export function redriveChild(store: RunStore, job: StoredQueueJob, wanted: string, epoch?: number): Promise<boolean> {
  const { parent, input, $input } = JSON.parse(wanted) as RunData & { $input?: unknown };
  const hasRestarted = listStartsOf(job).journal > 0;
  return reopen(store, job, { epoch }, hasRestarted ? { parent } : { parent, input, $input });
}

/** Returns the entry for the run's latest redrive, unless the journal has it already. */
export function pendingRedrive(
  { redrive }: Pick<RunData, 'redrive'>,
  entries: readonly Entry[],
  atMs: number,
): WorkflowRedrive | undefined {
  const latest = entries.findLast((entry) => entry.kind === 'redriven');
  if (redrive === undefined || latest?.epoch === redrive.epoch) return undefined;
  const failed = failedCallOf(continuedJournal(entries).entries, isCause);
  return { kind: 'redriven', atMs, epoch: redrive.epoch, failed, rewound: redrive.rewound };
}

const isCause = (error: ErrorDetails, thrown: ErrorDetails): boolean =>
  (error.name === thrown.name && error.message === thrown.message) ||
  [thrown.cause ?? [], thrown.errors ?? []].flat().some((inner) => isCause(error, inner));

const hasStopped = ({ state }: StoredQueueJob): boolean =>
  state === 'completed' || state === 'cancelled' || state === 'dead';

/** Reads the journal without its values. */
async function outlineOf(store: RunStore, job: StoredQueueJob): Promise<Entry[]> {
  const entries: Entry[] = [];
  for await (const item of store.items(job.id, 'journal', listStartsOf(job).journal))
    if (!isNote(item) && item.kind !== 'running') entries.push('value' in item ? { ...item, value: undefined } : item);
  return entries;
}

/** Whether the inbox has a cancellation that is in force. */
export async function isCancelled(store: RunStore, job: Pick<StoredQueueJob, 'id' | 'data'>): Promise<boolean> {
  let obsolete = (JSON.parse(job.data) as RunData).redrive?.messages ?? 0;
  for await (const { kind } of store.items(job.id, 'inbox', listStartsOf(job).inbox))
    if (obsolete-- <= 0 && (kind === 'cancel' || kind === 'terminate')) return true;
  return false;
}

/** A name that several calls have needs a number, because rewinding too far would repeat work. */
function rewoundCall(store: RunStore, job: StoredQueueJob, stored: readonly Entry[], fromStep: string): WorkflowCallId {
  const run = `run ${(JSON.parse(job.data) as RunData).id} of workflow ${store.workflow}`;
  const entries = continuedJournal(stored).entries.filter((entry) => 'call' in entry);
  const byKey = new Map(entries.map((entry) => [workflowCallKey(entry.call), entry]));
  const calls = [...byKey.values()].map(({ call }) => call).filter(({ type }) => type !== 'compensation');
  const labelOf = ({ name, occurrence = 0 }: WorkflowCallId): string => `${name}#${occurrence + 1}`;
  const named = calls.filter(({ name }) => name === fromStep);
  if (named.length > 1)
    throw invalid(
      `${run} has ${named.length} calls named ${shown(fromStep)}: pass one from ${shown(labelOf(named[0]!))} to ${shown(labelOf(named.at(-1)!))}`,
    );
  const call = named[0] ?? calls.find((each) => labelOf(each) === fromStep);
  if (call === undefined) {
    const names = [...new Set(calls.map(({ name }) => name))].slice(0, NAMES_SHOWN).map(shown).join(', ');
    throw invalid(`${run} has no call ${shown(fromStep)}${names === '' ? '' : `: fromStep may be ${names}`}`);
  }
  const child = calls
    .slice(calls.indexOf(call))
    .find((each) => each.type === 'child' && byKey.get(workflowCallKey(each))!.kind === 'waiting');
  if (child === undefined || job.state !== 'dead') return call;
  const message = `${run} cannot be rewound while it waits for ${describeWorkflowCall(child)}: cancel or terminate it first`;
  throw new EngineError('refused', message, { reason: 'run-stuck' });
}

async function reopen(
  store: RunStore,
  job: StoredQueueJob,
  terms: { readonly rewound?: WorkflowCallId; readonly epoch?: number | undefined },
  changes: object = {},
): Promise<boolean> {
  const { serverClock } = store.context;
  const before = JSON.parse(job.data) as RunData;
  let messages = 0;
  for await (const _ of store.items(job.id, 'inbox', listStartsOf(job).inbox)) messages++;
  await serverClock.refresh();
  const redrive: Redrive = { ...terms, epoch: terms.epoch ?? nextEpochOf(before), messages };
  const deadline = deadlineOf(serverClock.now(), { deadlineMs: before.deadline?.ms });
  // Unless the parent has asked for it, the redrive does not depend on the parent's journal.
  const parent = before.parent && { ...before.parent, proof: undefined };
  const data = JSON.stringify({ ...before, parent, ...changes, deadline, redrive });
  return store.send(async (isRepeat) => {
    const reopening = { id: job.id, before: job.data, data, version: before.version || undefined };
    if (await store.reopen(reopening)) return true;
    const now = isRepeat ? await store.job(job.id) : undefined;
    return now !== undefined && nextEpochOf(JSON.parse(now.data)) > redrive.epoch;
  });
}

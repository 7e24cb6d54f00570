/** Collects what the store and the workflow's own code have seen of each run, once all have ended. */
import { isDeepStrictEqual } from 'node:util';
import { type ContinuedJournal, continuedJournal, workflowCallKey } from '@quorate/patterns/workflow';
import type { InboxWrite } from '../../../ports/journal-store.ts';
import { WITHOUT_CODEC } from '../../../runtime/values/values.ts';
import { itemsIn } from '../storage/format/records.ts';
import {
  type Entry,
  isNote,
  jobIdOf,
  type Message,
  type Note,
  type Proof,
  type RunData,
} from '../storage/format/run.ts';
import { digestOf } from '../storage/proofs.ts';
import type { Deployment } from './deployment.fixture.ts';
import { showError } from './interpreter.fixture.ts';
import {
  callId,
  generationId,
  type ObservedRun,
  type Outcome,
  plainValue,
  ROOT_ID,
  type TraceLine,
  WORKFLOW,
} from './observation.fixture.ts';
import type { Input } from './program.fixture.ts';

type Runs = ReadonlyMap<string, ObservedRun>;

/**
 * Returns the runs by their id. Each generation of the root counts as a run.
 *
 * @param earlier The runs before a redrive. Those that it has not continued are left out.
 */
export async function observeRuns(
  deployment: Deployment,
  sent: readonly Input[],
  earlier: Runs | undefined,
): Promise<Runs> {
  const { store } = deployment;
  const runs = new Map<string, ObservedRun>();
  for (const { id: jobId } of store.jobs) {
    const { id, parent, restart, redrive } = JSON.parse(store.payload(jobId)!) as RunData;
    // A child that a lost history has started or cancelled is not part of the program, unless it has begun.
    const proofs = [parent?.proof, JSON.parse(store.result(jobId) ?? 'null')?.proof];
    const isLost = proofs.some((proof) => isFromLostHistory(deployment, proof));
    if (isLost && store.record(jobId, 'journal', 0) === undefined) continue;
    if (earlier?.has(id) === true && redrive === undefined) continue;
    let inputs = id === ROOT_ID ? sent : cancellationOf(deployment, jobId, redrive?.messages ?? 0);
    const generation = restart?.count ?? 0;
    for (let each = 0; each < generation; each++) {
      const run = observeGeneration(deployment, each, inputs);
      runs.set(run.id, run);
      inputs = inputs.filter((input) => input.kind === 'cancel' || run.unreceived.includes(input.value));
    }
    const spent = continuedOf(deployment, jobId, restart?.journal).spent.map((entry) =>
      plainValue(Object(entry).value),
    );
    inputs = inputs.filter((input) => input.kind === 'cancel' || !spent.includes(input.value));
    const run = await observeRun(deployment, id, generation, inputs);
    runs.set(run.id, { ...run, spent, earlier: earlier?.get(id) });
  }
  return runs;
}

function itemsOf<T>({ store }: Deployment, jobId: string, list: 'journal' | 'inbox', from = 0, end = Infinity): T[] {
  const items: T[] = [];
  for (let position = from; position < end; position++) {
    const record = store.record(jobId, list, position);
    if (record === undefined) break;
    items.push(...(itemsIn(WITHOUT_CODEC, record, 'decode') as T[]));
  }
  return items;
}

function isFromLostHistory({ store }: Deployment, proof: Proof | undefined): boolean {
  if (proof === undefined) return false;
  const record = store.record(proof.jobId, 'journal', proof.position);
  return record === undefined || digestOf(proof.jobId, proof.position, record) !== proof.digest;
}

/** Returns the first cancellation that the parent's history has sent to a child, after its first messages. */
function cancellationOf(deployment: Deployment, jobId: string, skipped: number): Input[] {
  const { store } = deployment;
  const message = itemsOf<Message>(deployment, jobId, 'inbox')
    .slice(skipped)
    .find(({ kind, proof }) => kind === 'cancel' && !isFromLostHistory(deployment, proof));
  if (message !== undefined)
    return [
      { kind: 'cancel', atMs: deployment.sinceStart(message.atMs), postedMs: repostedMs(deployment, jobId, message) },
    ];
  // The sender also ends a child that has not begun. A failover between the two writes loses only the message.
  if (JSON.parse(store.result(jobId) ?? 'null')?.proof === undefined) return [];
  return [{ kind: 'cancel', atMs: deployment.sinceStart(store.jobs.find(({ id }) => id === jobId)!.due) }];
}

/** Returns when a message was last posted, if it was posted more than once. */
function repostedMs({ events }: Deployment, jobId: string, message: Message): number | undefined {
  const isSame = ({ id, atMs }: Message): boolean => id === message.id && atMs === message.atMs;
  const hasMessage = ({ id, record }: InboxWrite): boolean =>
    id === jobId && itemsIn<Message>(WITHOUT_CODEC, record, 'decode').some(isSame);
  const posts = events.filter(
    ({ event }) =>
      typeof event !== 'string' && event.method === 'post' && (event.parameters[1] as InboxWrite[]).some(hasMessage),
  );
  return posts.length > 1 ? posts.at(-1)!.atMs : undefined;
}

type Journaled = Pick<ObservedRun, 'timerStarts' | 'repliedAt' | 'recorded' | 'compensated' | 'isCancelledUnbegun'>;

/** Reads the entries since the last redrive. */
function readJournal(deployment: Deployment, jobId: string, from?: number, end?: number): Journaled {
  const all = itemsOf<Entry | Note>(deployment, jobId, 'journal', from, end).filter(
    (item): item is Entry => !isNote(item) && item.kind !== 'running',
  );
  const entries = all.slice(all.findLastIndex(({ kind }) => kind === 'redriven') + 1);
  const timerStarts = new Map<string, number>();
  const repliedAt = new Map<string, number>();
  const recorded = new Map<string, Outcome>();
  const compensated = new Set<string>();
  for (const entry of entries) {
    if (!('call' in entry)) continue;
    const { type, name, occurrence } = entry.call;
    const call = callId(name, occurrence);
    const atMs = deployment.sinceStart(entry.atMs);
    if (type === 'compensation') compensated.add(call);
    else if (type === 'reply') repliedAt.set(call, atMs);
    else if (entry.kind === 'waiting') timerStarts.set(call, atMs);
    else if (entry.kind === 'done') recorded.set(call, { value: plainValue(entry.value) });
    else if (entry.kind === 'failed') recorded.set(call, { error: showError(entry.error) });
  }
  return { timerStarts, repliedAt, recorded, compensated, isCancelledUnbegun: entries[0]?.kind === 'cancelling' };
}

/** After a failover, one worker can hold both the lost claim of a run and the new one, even beyond the run's end. */
function lastTraceOf(
  deployment: Deployment,
  id: string,
  finisher: number | undefined,
  endMs: number,
): readonly TraceLine[] {
  const traces = deployment
    .logOf(id)
    .traces.filter(({ worker, lines }) => worker === finisher && (lines[0]?.atMs ?? 0) <= endMs);
  return (
    traces.map(({ lines }) => lines).sort((a, b) => b.at(-1)!.atMs - a.at(-1)!.atMs || b.length - a.length)[0] ?? []
  );
}

const continuedOf = (deployment: Deployment, jobId: string, from?: number, end?: number): ContinuedJournal =>
  continuedJournal(itemsOf<Entry>(deployment, jobId, 'journal', from, end).filter((each) => !isNote(each)));

/** Returns the values of the signals and events that calls have taken, and have not given back. */
function takenIn(deployment: Deployment, jobId: string, from?: number, end?: number): unknown[] {
  const byPosition = new Map<number | string, unknown>();
  for (const item of continuedOf(deployment, jobId, from, end).entries)
    if (item.kind === 'unread') byPosition.delete(item.signal);
    else if (item.kind === 'untaken') byPosition.delete(item.waitFor);
    else if (item.kind === 'done' && item.event !== undefined)
      byPosition.set(workflowCallKey(item.call), plainValue(item.value));
    else if (item.kind === 'done' && item.message !== undefined) byPosition.set(item.message, item.value);
  return [...byPosition.values()];
}

/** Returns a generation of the root that has ended with a restart. */
function observeGeneration(deployment: Deployment, generation: number, inputs: readonly Input[]): ObservedRun {
  const id = generationId(generation);
  const start = deployment.restarts.get(generation);
  const end = deployment.restarts.get(generation + 1)!;
  const jobId = jobIdOf(WORKFLOW, ROOT_ID);
  const journal = readJournal(deployment, jobId, start?.journalFrom, end.journalFrom);
  const taken = takenIn(deployment, jobId, start?.journalFrom, end.journalFrom);
  return {
    ...journal,
    id,
    generation,
    log: deployment.logOf(id),
    trace: lastTraceOf(deployment, id, end.worker, end.atMs),
    inputs,
    state: 'restarted',
    outcome: undefined,
    startedMs: start?.atMs ?? 0,
    finishedMs: end.atMs,
    unreceived: inputs.flatMap((input) => (input.kind === 'signal' && !taken.includes(input.value) ? input.value : [])),
  };
}

/** A child that no worker has begun ends when its cancellation has completed, which includes telling the parent. */
function endOf(deployment: Deployment, jobId: string, finishedAtMs: number): number {
  const { store } = deployment;
  const { parent } = JSON.parse(store.payload(jobId)!) as RunData;
  if (parent === undefined || store.record(jobId, 'journal', 0) !== undefined)
    return deployment.sinceStart(finishedAtMs);
  const result = itemsOf<Message>(deployment, jobIdOf(WORKFLOW, parent.id), 'inbox').find(
    (message) => message.kind === 'result' && isDeepStrictEqual(message.call, parent.call),
  );
  return deployment.sinceStart(Math.max(finishedAtMs, result?.atMs ?? 0));
}

async function observeRun(
  deployment: Deployment,
  runId: string,
  generation: number,
  inputs: readonly Input[],
): Promise<ObservedRun> {
  const { state, result, error, errorDetails, startedAt, finishedAt, signals } = (await deployment.client.get(runId))!;
  const jobId = jobIdOf(WORKFLOW, runId);
  const id = generation === 0 ? runId : generationId(generation);
  const restart = generation === 0 ? undefined : deployment.restarts.get(generation);
  const finishedMs = finishedAt ? endOf(deployment, jobId, finishedAt.getTime()) : Number.POSITIVE_INFINITY;
  const listed = signals.map(({ value }) => value);
  const taken = takenIn(deployment, jobId, restart?.journalFrom);
  const withEvents = inputs.flatMap((input) =>
    input.kind === 'signal' && (deployment.isEvent(input) ? !taken.includes(input.value) : listed.includes(input.value))
      ? input.value
      : [],
  );
  return {
    ...readJournal(deployment, jobId, restart?.journalFrom),
    id,
    generation,
    log: deployment.logOf(id),
    overtaken: deployment.overtaken.get(jobId),
    trace: lastTraceOf(deployment, id, deployment.finishers.get(jobId), finishedMs),
    inputs,
    state,
    outcome: result ?? (errorDetails ? showError(errorDetails) : error),
    startedMs: restart?.atMs ?? Math.max(deployment.sinceStart(startedAt.getTime()), deployment.replacedMs(jobId)),
    finishedMs,
    unreceived: inputs.some((input) => deployment.isEvent(input)) ? withEvents : listed,
  };
}

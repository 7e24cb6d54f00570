/** Checks code against the journal of a run. No step runs, and nothing is written. */

import { reasonOf } from '@quorate/patterns/base';
import { continuedJournal } from '@quorate/patterns/workflow';
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { isSameValue } from '../../../runtime/values/compare.ts';
import { WITHOUT_CODEC } from '../../../runtime/values/values.ts';
import { pendingRedrive } from '../control/redrive-plan.ts';
import type { Definition } from '../definition/options.ts';
import { describeDefect, FunctionHost } from '../execution/function/function-host.ts';
import { checkedResult } from '../execution/function/outgoing-values.ts';
import { seedOf } from '../execution/function/random.ts';
import { packItem, unpackItem } from '../storage/format/records.ts';
import { type Entry, type Outcome, type RunData, runDataOf } from '../storage/format/run.ts';
import { isNewerFormat } from '../storage/format/versions.ts';

/** Everything that a replay of one run needs, as plain JSON. Keep it as a test fixture. It contains the run's data. */
export interface WorkflowHistory {
  /** The version of Quorate's journal format. */
  readonly format: number;
  /** The id of the run. */
  readonly id: string;
  /** The version of the workflow function that executed the run. */
  readonly version: number;
  /** The input of the run, if it is plain JSON. Any other input is in the field `$input`. */
  readonly input?: unknown;
  /** Determines the results of `wf.random()`. */
  readonly seed?: string | undefined;
  /** The entries of the run's journal, oldest first. They record what has happened to the run and its calls. */
  readonly journal: readonly unknown[];
  /** What the function returned, if the run has completed. A failure or cancellation is recorded in `journal`. */
  readonly end?: unknown;
}

/** The result of {@link Workflow.replay}. */
export interface WorkflowReplayReport {
  /** The number of runs that were replayed. */
  readonly checked: number;
  /** The runs that this code could not continue, or for which it would produce a different outcome. */
  readonly mismatches: readonly { readonly id: string; readonly error: string }[];
}

/** Builds the history of a run. `stored` is the journal of its job. */
export function historyOf(
  { context: { values }, name }: Definition,
  job: StoredQueueJob,
  stored: readonly Entry[],
): WorkflowHistory {
  const data = runDataOf(values, job, 'decode') as RunData;
  const { format, id, version, input } = data;
  const { entries } = continuedJournal(stored.concat(pendingRedrive(data, stored, 0)?.entry ?? []));
  // `running` entries are only for display, and do not affect a replay.
  const journal = entries.filter(({ kind }) => kind !== 'running').map((entry) => packItem(WITHOUT_CODEC, entry));
  const end = job.state === 'completed' && packItem(WITHOUT_CODEC, { kind: 'done', value: values.decode(job.result) });
  return WITHOUT_CODEC.pack({ format, id, version, input, seed: seedOf(name, data), journal, ...(end && { end }) }, [
    'input',
  ]);
}

/**
 * Replays `history` with the workflow code in `definition`. Returns a description of the mismatch if that code could
 * not continue the run, or would end it differently. Otherwise returns undefined.
 */
export async function mismatchOf(definition: Definition, history: WorkflowHistory): Promise<string | undefined> {
  const {
    format,
    id,
    version,
    input,
    seed = '',
    journal,
    end,
  } = WITHOUT_CODEC.unpack(structuredClone(history), ['input']);
  if (isNewerFormat(format)) return 'it was written by a newer release of Quorate';
  // Version 0 means that a process without the workflow's code started the run, and that no worker has begun to execute
  // it. So there is nothing to check.
  if (version === 0) return undefined;
  const run = definition.functions.get(version);
  if (run === undefined) return `it has version ${version}, which is neither the current version nor in before`;
  const entries = journal.map((entry) => unpackItem(WITHOUT_CODEC, entry as Entry, 'decode'));
  const host = new FunctionHost(definition.context.env);
  const begun = entries[0]?.kind === 'begun' ? entries[0] : undefined;
  // With an empty journal, a worker may not have applied the input schema yet, so the function must not be called with
  // this input. Skipping the replay loses nothing, because there are no entries to compare.
  if (entries.length === 0 && end === undefined && definition.schema !== undefined) return undefined;
  const { acceptsNewOrder } = definition;
  const opening = { format, acceptsNewOrder, hasCrashed: false, id, seed: () => seed };
  host.isFinished = end !== undefined;
  const given = begun?.value === undefined ? input : begun.value;
  const defect = await host.replay(run, { ...opening, input: given }, entries);
  if (defect !== undefined) return describeDefect(defect);
  if (end !== undefined && host.restart !== undefined) return 'the run has completed, but the function restarts it';
  const replayed = host.kernel.end;
  if (end === undefined) return compareFailures(entries, replayed);
  const recorded = unpackItem(WITHOUT_CODEC, end as Outcome, 'decode');
  if (replayed === undefined) return 'the run has completed, but the function makes further calls';
  return checkedResult(definition, version, replayed).then((outcome) => compareResults(recorded, outcome), reasonOf);
}

function compareResults(recorded: Outcome, replayed: Outcome): string | undefined {
  if (replayed.kind === 'failed') return `the run has completed, but the function throws: ${replayed.error.message}`;
  const isSame = recorded.kind === 'done' && isSameValue(recorded.value, replayed.value);
  return isSame ? undefined : 'the run has completed, but the function returns another result';
}

/**
 * Compares the error with which a run failed with the error from its replay. Only the names must agree, because
 * messages may be reworded. A cancelled run is not compared, because its function may end in any way.
 */
function compareFailures(entries: readonly Entry[], replayed: Outcome | undefined): string | undefined {
  const ending = entries.find(({ kind }) => kind === 'cancelling' || kind === 'cancelled' || kind === 'aborted');
  if (ending?.kind !== 'aborted' || replayed?.kind !== 'failed' || replayed.error.name === ending.error.name)
    return undefined;
  const { name, message } = replayed.error;
  return `the run has failed with ${ending.error.name}, but the function throws ${name}: ${message}`;
}

/** Checks code against the journal of a run. No step runs, and nothing is written. */

import { WITHOUT_CODEC } from '../../runtime/values/values.ts';
import { describeDefect, FunctionHost } from './execution/function-host.ts';
import type { Definition } from './options.ts';
import { type Entry, FORMAT } from './storage/format.ts';
import { unpackItem } from './storage/records.ts';

/** Everything that a replay of one run needs, as plain JSON. Keep it as a test fixture. It contains the run's data. */
export interface WorkflowHistory {
  /** The version of Quorate's journal format. */
  readonly format: number;
  /** The id of the run. */
  readonly id: string;
  /** The version of the function that executed it. */
  readonly version: number;
  /** The input of the run, if it is plain JSON. Otherwise it is stored in a field of its own. */
  readonly input?: unknown;
  /** The entries, in order. */
  readonly journal: readonly unknown[];
}

/** The result of {@link Workflow.replay}. */
export interface WorkflowReplayReport {
  /** The number of runs that were replayed. */
  readonly checked: number;
  /** The runs that this code could not continue. */
  readonly mismatches: readonly { readonly id: string; readonly error: string }[];
}

/** Returns why the run could not continue, or undefined if it could. */
export async function mismatchOf(definition: Definition, history: WorkflowHistory): Promise<string | undefined> {
  const { format, id, version, input, journal } = WITHOUT_CODEC.unpack(structuredClone(history), ['input']);
  if (format > FORMAT) return 'it was written by a newer release of Quorate';
  const run = definition.functions.get(version);
  if (run === undefined) return `it has version ${version}, which is neither the current version nor in before`;
  const host = new FunctionHost();
  host.kernel.recorded(journal.map((entry) => unpackItem(WITHOUT_CODEC, entry as Entry, 'decode')));
  await host.start(run, { id, input });
  while (host.defect === undefined) {
    const isLast = !host.kernel.isReplaying;
    const progress = host.kernel.next(0);
    if (progress.kind === 'stuck') return describeDefect(progress);
    const deliveries = progress.kind === 'effects' ? progress.effects.filter((each) => each.kind === 'deliver') : [];
    if (isLast || (deliveries.length === 0 && !host.kernel.isReplaying)) return undefined;
    await host.deliver(deliveries);
  }
  return describeDefect(host.defect);
}

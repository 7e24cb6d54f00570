/**
 * Continues a run that has ended. Its journal only grows: a `redriven` entry says where the run continues, and these
 * functions derive the journal that a replay must see.
 *
 * A replay can use only the entries before the first call that runs again. Later calls that have ended are not repeated
 * for that reason alone. Their outcomes are kept, and the driver records them again when the function makes the call.
 */
import {
  startOf,
  type WorkflowCallEntry,
  type WorkflowCallId,
  type WorkflowEntry,
  type WorkflowOutcome,
  type WorkflowRedrive,
  workflowCallKey,
} from './journal.ts';

/** A journal after its redrives. Calls are identified by `workflowCallKey`. */
export interface ContinuedJournal<E = unknown> {
  /** The entries to replay. */
  entries: WorkflowEntry<E>[];
  /** The outcomes of the calls that must not be executed again, although they are not among those entries. */
  readonly kept: Map<string, WorkflowCallEntry<E> & WorkflowOutcome<E>>;
  /** The epochs of the calls that were compensated or rewound. */
  readonly epochs: Map<string, number>;
  /** The calls that have failed or were cancelled, and continue under their old identity. */
  readonly retried: Set<string>;
}

/** The entries of one call. */
interface Span<E> {
  readonly id: WorkflowCallId;
  /** The indexes of its first entry and of its outcome. */
  readonly first: number;
  end: number;
  readonly startMs: number;
  outcome: WorkflowCallEntry<E> | undefined;
  isCleanup: boolean;
}

const OUTCOMES: readonly string[] = ['done', 'failed', 'abandoned'];
/** From these entries on, the run is ending. */
const ENDINGS: readonly string[] = ['cancelling', 'cancelled', 'aborted', 'returned'];

/** A compensation has the name and occurrence of the call that it undoes. */
const nameKey = ({ name, occurrence = 0 }: WorkflowCallId): string => `${occurrence} ${name}`;

function spansOf<E>(entries: readonly WorkflowEntry<E>[]): Map<string, Span<E>> {
  const spans = new Map<string, Span<E>>();
  for (const [index, entry] of entries.entries()) {
    if (!('call' in entry) || entry.call.type === 'compensation') continue;
    const key = workflowCallKey(entry.call);
    const span = spans.get(key) ?? {
      id: entry.call,
      first: index,
      end: Number.POSITIVE_INFINITY,
      startMs: startOf(entry),
      outcome: undefined,
      isCleanup: false,
    };
    spans.set(key, span);
    span.isCleanup ||= entry.isCleanup === true;
    if (!OUTCOMES.includes(entry.kind)) continue;
    span.end = index;
    span.outcome = entry;
  }
  return spans;
}

/** Applies the `redriven` entries of a stored journal. */
export function continuedJournal<E>(stored: readonly WorkflowEntry<E>[]): ContinuedJournal<E> {
  const journal: ContinuedJournal<E> = { entries: [], kept: new Map(), epochs: new Map(), retried: new Set() };
  for (const entry of stored) {
    if (entry.kind === 'redriven') redrive(journal, entry);
    else journal.entries.push(entry);
  }
  return journal;
}

function redrive<E>(journal: ContinuedJournal<E>, { epoch, failed, rewound }: WorkflowRedrive): void {
  const { entries, kept, epochs, retried } = journal;
  const spans = spansOf(entries);
  const ending = entries.findIndex(({ kind }) => ENDINGS.includes(kind));
  const failedAt = Math.min(
    ending < 0 ? entries.length : ending,
    (failed && spans.get(workflowCallKey(failed))?.end) ?? Infinity,
  );
  const rewoundAt = (rewound && spans.get(workflowCallKey(rewound))?.first) ?? Infinity;
  const compensated = new Set(
    entries.flatMap((entry) =>
      entry.kind === 'done' && entry.call.type === 'compensation' ? nameKey(entry.call) : [],
    ),
  );
  // What has cleaned up after the failure must do so again when the run ends.
  const isRenewed = ({ id, first, isCleanup }: Span<E>): boolean =>
    compensated.has(nameKey(id)) || first >= rewoundAt || (isCleanup && first > failedAt);
  let cut = failedAt;
  for (const span of spans.values()) if (isRenewed(span)) cut = Math.min(cut, span.first);
  // The calls that an earlier redrive has kept, and that the function has not reached, come after all others.
  for (const key of rewound === undefined ? [] : kept.keys()) if (!spans.has(key)) epochs.set(key, epoch);
  for (const key of kept.keys()) if (spans.has(key) || rewound !== undefined) kept.delete(key);
  for (const [key, span] of spans) {
    const { outcome } = span;
    retried.delete(key);
    if (span.end < cut) continue;
    if (isRenewed(span)) epochs.set(key, epoch);
    // A signal is received again from the inbox.
    else if (outcome?.kind === 'done' && (span.id.type !== 'receive' || outcome.message === undefined))
      kept.set(key, outcome);
    else if (outcome?.kind === 'failed' && span.end < failedAt) kept.set(key, outcome);
    else if (outcome !== undefined) retried.add(key);
  }
  journal.entries = entries
    .slice(0, cut)
    .filter((entry) => ('call' in entry ? spans.get(workflowCallKey(entry.call))!.end < cut : entry.kind !== 'paused'));
}

/**
 * Returns the first call whose failure has ended the function, if there is one. The function has handled a failure if
 * it went on to make a call that succeeded.
 *
 * @param entries The `entries` of a {@link ContinuedJournal}.
 * @param isCause Whether the error of a call is, or has caused, the one that the function threw.
 */
export function failedCallOf<E>(
  entries: readonly WorkflowEntry<E>[],
  isCause: (error: E, thrown: E) => boolean,
): WorkflowCallId | undefined {
  const end = entries.findLast(({ kind }) => kind === 'aborted' || kind === 'paused');
  const isCancelled = entries.some(({ kind }) => kind === 'cancelling' || kind === 'cancelled');
  if (end === undefined || !('error' in end) || isCancelled) return undefined;
  const spans = [...spansOf(entries).values()].filter(({ outcome }) => outcome !== undefined);
  const isThrown = ({ outcome }: Span<E>): boolean => outcome?.kind === 'failed' && isCause(outcome.error, end.error!);
  spans.sort((a, b) => a.end - b.end);
  const thrown = spans.findLast(isThrown);
  const successes = spans.filter(
    ({ outcome, isCleanup, first }) => outcome!.kind === 'done' && !isCleanup && first < (thrown?.end ?? Infinity),
  );
  const latestMs = successes.reduce((ms, { startMs }) => Math.max(ms, startMs), -Infinity);
  const latest = successes.reduce((index, { first }) => Math.max(index, first), -1);
  // Beside other calls, only the times show whether a later entry belongs to a later call.
  const isHandled = ({ end, outcome }: Span<E>): boolean =>
    latest > end && (outcome!.isConcurrent !== true || latestMs > outcome!.atMs);
  return spans.find((span) => span.outcome!.kind === 'failed' && !isHandled(span))?.id;
}

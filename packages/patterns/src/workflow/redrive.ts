/**
 * Continues a run that has ended. Its journal only grows: a `redriven` entry stores a plan, and these functions derive
 * the journal that a replay must see.
 *
 * A replay can use only the entries before the first call that runs again. The outcomes of later calls that the plan
 * keeps are set aside, and the driver records them again when the function makes the call.
 */
import { workflowTraitsOf } from './call-types.ts';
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
  /** For those whose outcome has not been recorded again, the entries among which it was. */
  readonly origins: Map<string, readonly WorkflowEntry<E>[]>;
  /** The epochs of the calls that have been given a new identity. */
  readonly epochs: Map<string, number>;
  /** The calls that have failed or were cancelled, and continue under their old identity. */
  readonly retried: Set<string>;
  /** The outcomes whose signals or events still count as received, although they are not among those entries. */
  readonly spent: WorkflowCallEntry<E>[];
}

/** The entries of one call. */
export interface Span<E> {
  readonly id: WorkflowCallId;
  /** The indexes of its first entry and of its outcome. What the journal lacks comes after all entries. */
  readonly first: number;
  end: number;
  readonly startMs: number;
  /** The number of outcomes that the function had seen when it made the call. */
  readonly after: number;
  /** The place of its outcome among all outcomes, from 1. */
  ordinal: number;
  outcome: WorkflowCallEntry<E> | undefined;
  workflow?: string | undefined;
  isCleanup: boolean;
  isCompensated: boolean;
  /** Set if it has lost a race, and has given its signal or its event back to the run. */
  hasGivenBack?: true;
}

/** The letters of the `actions` of a `redriven` entry. */
export const ACTION_LETTERS = { keep: 'k', retry: 't', repeat: 'p' } as const;

const OUTCOMES: readonly string[] = ['done', 'failed', 'abandoned'];
/** From these entries on, the run is ending. */
const ENDINGS: readonly string[] = ['cancelling', 'cancelled', 'aborted', 'returned'];
const NEVER = Number.POSITIVE_INFINITY;

/** A compensation has the name and occurrence of the call that it undoes. */
const nameKey = ({ name, occurrence = 0 }: WorkflowCallId): string => `${occurrence} ${name}`;

/** Returns the index of the entry from which the run is ending, or else the number of entries. */
export function endingOf(entries: readonly WorkflowEntry[]): number {
  const index = entries.findIndex(({ kind }) => ENDINGS.includes(kind));
  return index < 0 ? entries.length : index;
}

/** Whether a call has taken a signal or an event, which it gets from the inbox or the stream again. */
export const hasSignal = <E>({ id, outcome }: Span<E>): boolean =>
  workflowTraitsOf(id).takesSignal ? outcome?.message !== undefined : outcome?.event !== undefined;

/**
 * Returns the calls in the order of their first entries, followed by the kept ones that the function has not reached.
 * Stored plans depend on this order.
 */
export function spansOf<E>({ entries, kept }: ContinuedJournal<E>): Span<E>[] {
  const spans = new Map<string, Span<E>>();
  const compensated = new Set<string>();
  /** The latest call that has taken the signal at a position of the inbox. */
  const takers = new Map<number, Span<E>>();
  let outcomes = 0;
  const add = (entry: WorkflowCallEntry<E>, first: number, after: number): Span<E> => {
    const key = workflowCallKey(entry.call);
    const blank = { end: NEVER, ordinal: NEVER, outcome: undefined, isCleanup: false, isCompensated: false };
    const span = spans.get(key) ?? { id: entry.call, first, after, startMs: startOf(entry), ...blank };
    spans.set(key, span);
    span.isCleanup ||= entry.isCleanup === true;
    if (entry.kind === 'waiting') span.workflow = entry.workflow;
    if (OUTCOMES.includes(entry.kind)) span.outcome = entry;
    if (entry.message !== undefined) takers.set(entry.message, span);
    return span;
  };
  for (const [index, entry] of entries.entries()) {
    if (entry.kind === 'unread' || entry.kind === 'untaken') {
      const loser = entry.kind === 'unread' ? takers.get(entry.signal) : spans.get(entry.waitFor);
      if (loser !== undefined) loser.hasGivenBack = true;
    }
    if (!('call' in entry)) continue;
    if (workflowTraitsOf(entry.call).isCalled) {
      const span = add(entry, index, entry.after ?? outcomes);
      if (span.outcome === entry) Object.assign(span, { end: index, ordinal: ++outcomes });
    } else if (entry.kind === 'done') compensated.add(nameKey(entry.call));
  }
  for (const span of spans.values()) span.isCompensated = compensated.has(nameKey(span.id));
  for (const [key, outcome] of kept) if (!spans.has(key)) add(outcome, NEVER, NEVER);
  return [...spans.values()];
}

/** Applies the `redriven` entries of a stored journal. */
export function continuedJournal<E>(stored: readonly WorkflowEntry<E>[]): ContinuedJournal<E> {
  const journal: ContinuedJournal<E> = {
    entries: [],
    kept: new Map(),
    origins: new Map(),
    epochs: new Map(),
    retried: new Set(),
    spent: [],
  };
  for (const entry of stored) {
    if (entry.kind === 'redriven') apply(journal, entry);
    else journal.entries.push(entry);
    if ('call' in entry && OUTCOMES.includes(entry.kind)) journal.origins.delete(workflowCallKey(entry.call));
  }
  return journal;
}

function apply<E>(journal: ContinuedJournal<E>, redrive: WorkflowRedrive): void {
  const { entries, kept, origins, epochs, retried } = journal;
  const spans = spansOf(journal);
  const { cut, actions, spent = [] } = redrive.plan ?? impliedPlan(entries, spans, redrive);
  for (const index of spent) journal.spent.push(spans[index]!.outcome!);
  const replayed = new Set<string>();
  for (const [index, { id, end, outcome }] of spans.entries()) {
    const key = workflowCallKey(id);
    kept.delete(key);
    retried.delete(key);
    if (end < cut) replayed.add(key);
    else if (actions[index] === ACTION_LETTERS.repeat) epochs.set(key, redrive.epoch);
    else if (actions[index] === ACTION_LETTERS.keep)
      kept.set(key, outcome as WorkflowCallEntry<E> & WorkflowOutcome<E>);
    else if (outcome !== undefined) retried.add(key);
    if (!kept.has(key)) origins.delete(key);
    else if (end !== NEVER) origins.set(key, entries);
  }
  journal.entries = entries
    .slice(0, cut)
    .filter((entry) => ('call' in entry ? replayed.has(workflowCallKey(entry.call)) : entry.kind !== 'paused'));
  if (
    redrive.plan !== undefined &&
    spans.some(({ first }, at) => first === cut && actions[at] === ACTION_LETTERS.repeat)
  )
    advanceClock(journal.entries, redrive.atMs);
}

/** Moves the last event that the function replays, so that the call which begins anew sees the time of the redrive. */
function advanceClock<E>(entries: WorkflowEntry<E>[], atMs: number): void {
  const index = entries.findLastIndex(({ kind }) => kind === 'begun' || OUTCOMES.includes(kind));
  const entry = entries[index];
  if (entry !== undefined)
    entries[index] = { ...entry, atMs, ...('call' in entry && { tookMs: atMs - startOf(entry) }) };
}

/** Returns the plan of an entry that names only the failed and the rewound call, as earlier releases stored it. */
function impliedPlan<E>(
  entries: readonly WorkflowEntry<E>[],
  spans: readonly Span<E>[],
  { failed, rewound }: WorkflowRedrive,
): NonNullable<WorkflowRedrive['plan']> {
  const find = (call: WorkflowCallId | undefined): Span<E> | undefined =>
    call && spans.find(({ id }) => workflowCallKey(id) === workflowCallKey(call));
  const failedAt = Math.min(endingOf(entries), find(failed)?.end ?? NEVER);
  const rewoundAt = find(rewound)?.first ?? NEVER;
  const isRepeated = ({ first, isCompensated, isCleanup }: Span<E>): boolean =>
    first === NEVER ? rewound !== undefined : isCompensated || first >= rewoundAt || (isCleanup && first > failedAt);
  const isKept = (span: Span<E>): boolean =>
    span.outcome?.kind === 'failed'
      ? span.end < failedAt || span.first === NEVER
      : span.outcome?.kind === 'done' && !hasSignal(span);
  return {
    cut: spans.filter(isRepeated).reduce((cut, { first }) => Math.min(cut, first), failedAt),
    actions: spans
      .map((span) => ACTION_LETTERS[isRepeated(span) ? 'repeat' : isKept(span) ? 'keep' : 'retry'])
      .join(''),
  };
}

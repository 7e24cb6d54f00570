/** Decides what a redrive does with each call of a run. See docs/internals/workflows.md#restarts-and-redrives. */
import { workflowTraitsOf } from './call-types.ts';
import {
  type WorkflowCallId,
  type WorkflowCauses,
  type WorkflowFailure,
  type WorkflowRedrive,
  workflowCallKey,
} from './journal.ts';
import { ACTION_LETTERS, type ContinuedJournal, endingOf, hasSignal, type Span, spansOf } from './redrive.ts';

/** What the caller of a redrive has chosen. */
export interface RedriveChoices {
  /** This call, and all that began after it, are repeated. */
  readonly rewound?: WorkflowCallId | undefined;
  /** What to do with the calls that may no longer hold. Without it, they are undecided. */
  readonly afterUndone?: 'keep' | 'repeat' | undefined;
  /** With `failed`, the failures that the function has handled run again too. */
  readonly calls?: 'failed' | undefined;
}

/** What a redrive does with one call. */
export interface PlannedCall {
  /** The call. */
  readonly id: WorkflowCallId;
  /** `keep` returns its recorded outcome. `retry` runs it again with the same key, and `repeat` with a new one. */
  readonly action: 'keep' | 'retry' | 'repeat';
  /**
   * Why it has that action.
   *
   * - `succeeded`, `handled`: it has succeeded, or has failed and the function has gone on.
   * - `failed`, `unfinished`: it has failed, or has no result because it was cancelled or interrupted.
   * - `signal`: it is a receive or a `waitFor`, and gets its signal or its event again.
   * - `signal-after-compensated`: it got a signal or an event after a call that was undone. With `repeat`, it waits for
   *   a new one.
   * - `compensated`, `rewound`: it was undone, or `fromStep` covers it.
   * - `on-failure`, `cleanup`: it is a wait or another call that has cleaned up after the failure.
   * - `after-compensated`: it came after a call that was undone, and may depend on that call.
   * - `before-cleanup`: a call that has cleaned up after the failure may have undone it.
   * - `after-failure`: it came after the failure, and may or may not have been made because of it.
   */
  readonly reason:
    | 'succeeded'
    | 'handled'
    | 'failed'
    | 'unfinished'
    | 'signal'
    | 'signal-after-compensated'
    | 'compensated'
    | 'rewound'
    | 'on-failure'
    | 'cleanup'
    | 'after-compensated'
    | 'before-cleanup'
    | 'after-failure';
  /** Whether the caller must decide first. The action is then that of `afterUndone: 'keep'`. */
  readonly isUndecided: boolean;
  /** Whether it has failed. If it is kept, it throws its recorded error. */
  readonly hasFailed: boolean;
  /** For a child that was started, its workflow. */
  readonly workflow: string | undefined;
  /** Whether it has no outcome. */
  readonly isOpen: boolean;
}

/** The result of {@link planRedrive}. */
export interface RedrivePlan {
  /** The calls, in the order of the journal. */
  readonly calls: readonly PlannedCall[];
  /** The plan as a `redriven` entry stores it. */
  readonly stored: NonNullable<WorkflowRedrive['plan']>;
}

type Reason = PlannedCall['reason'];

const RETRIED: readonly Reason[] = ['failed', 'unfinished', 'signal', 'signal-after-compensated'];
const REPEATED: readonly Reason[] = ['compensated', 'rewound', 'on-failure', 'cleanup'];
const DOUBTFUL: readonly Reason[] = [
  'after-compensated',
  'signal-after-compensated',
  'before-cleanup',
  'after-failure',
];

const hasFailed = <E>({ outcome }: Span<E>): boolean => outcome?.kind === 'failed';
const isReached = <E>({ first }: Span<E>): boolean => Number.isFinite(first);
const least = <T>(items: Iterable<T>, of: (item: T) => number): number =>
  Iterator.from(items).reduce((min, item) => Math.min(min, of(item)), Number.POSITIVE_INFINITY);

/** Whether the function knew the outcome of `earlier` when it made the call. In older journals, whether it may have. */
const isAfter = <E>(span: Span<E>, earlier: Span<E> | undefined): boolean =>
  earlier !== undefined &&
  span.after >= earlier.ordinal &&
  !(earlier.outcome?.isConcurrent === true && span.startMs < earlier.outcome.atMs - 1);

const firstToEnd = <E>(spans: readonly Span<E>[]): Span<E> | undefined =>
  spans.filter(({ ordinal }) => Number.isFinite(ordinal)).sort((a, b) => a.ordinal - b.ordinal)[0];

/**
 * Returns the plan for a redrive of a run that has ended or is stuck.
 *
 * @param partsOf Returns the errors within an error, including itself, as texts that are equal for equal errors. It is
 * needed for journals that do not name the causes of their failure.
 */
export function planRedrive<E>(
  journal: ContinuedJournal<E>,
  choices: RedriveChoices,
  partsOf: (error: E) => { readonly texts: readonly string[]; readonly isCollected: boolean },
): RedrivePlan {
  const { rewound, afterUndone } = choices;
  const spans = spansOf(journal);
  const failure = new Failure(journal, spans, choices, partsOf);
  const rewoundAt = spans.findIndex(({ id }) => rewound && workflowCallKey(id) === workflowCallKey(rewound));
  const compensated = firstToEnd(spans.filter(({ isCompensated }) => isCompensated));
  // With `fromStep`, the caller has said up to where the calls hold.
  const hasCleanedUp = rewound === undefined && spans.some((span) => failure.isCleanup(span));
  const mayShift = shiftable(spans, failure);
  // A signal can answer a call before that call has its result, as a webhook can overtake a response.
  const undoneFrom = least(spans, ({ isCompensated, after }) => (isCompensated ? after : Infinity));
  const mayBeSpent = (span: Span<E>): boolean =>
    hasSignal(span) && span.hasGivenBack !== true && span.ordinal > undoneFrom;
  const reasonOf = (span: Span<E>, index: number): Reason => {
    if (span.isCompensated) return 'compensated';
    // A rewound receive gets its signal again, so `fromStep` does not decide this.
    if (mayBeSpent(span)) return 'signal-after-compensated';
    if (rewoundAt >= 0 && index >= rewoundAt) return 'rewound';
    if (failure.isCleanup(span)) return 'cleanup';
    if (failure.hasCaused(span)) return 'on-failure';
    if (failure.includes(span)) return 'failed';
    if (span.outcome === undefined || span.outcome.kind === 'abandoned') return 'unfinished';
    if (hasSignal(span)) return 'signal';
    if ((rewound === undefined || mayShift(span, 'after-failure')) && failure.mayHaveCaused(span))
      return 'after-failure';
    if (isAfter(span, compensated)) return 'after-compensated';
    if (hasCleanedUp) return 'before-cleanup';
    return hasFailed(span) ? 'handled' : 'succeeded';
  };
  const calls = spans.map((span, index): PlannedCall => {
    const reason = reasonOf(span, index);
    const isDoubtful = DOUBTFUL.includes(reason);
    let action: PlannedCall['action'] = REPEATED.includes(reason)
      ? 'repeat'
      : RETRIED.includes(reason)
        ? 'retry'
        : 'keep';
    // A call that has failed may have taken effect, so it keeps its key.
    if (isDoubtful && afterUndone === 'repeat') action = hasFailed(span) ? 'retry' : 'repeat';
    const isUndecided =
      afterUndone === undefined
        ? isDoubtful || (hasCleanedUp && reason === 'cleanup')
        : afterUndone === 'keep' && mayShift(span, reason);
    const { id, workflow, outcome } = span;
    return { id, action, reason, isUndecided, hasFailed: hasFailed(span), workflow, isOpen: outcome === undefined };
  });
  const cutFor = (index: number): number => {
    const [span, { action }] = [spans[index]!, calls[index]!];
    if (action === 'repeat' || index === rewoundAt) return span.first;
    return action === 'retry' && hasFailed(span) ? span.end : Infinity;
  };
  const cut = Math.min(endingOf(journal.entries), least(spans.keys(), cutFor));
  // A call that was cancelled or has taken a signal before the cut is replayed like any other.
  const planned = calls.map(
    (call, index): PlannedCall => (spans[index]!.end < cut ? { ...call, action: 'keep' } : call),
  );
  const actions = planned.map(({ action }) => ACTION_LETTERS[action]).join('');
  const spent = planned.flatMap(({ action, reason }, index) =>
    action === 'repeat' && reason === 'signal-after-compensated' ? index : [],
  );
  return { calls: planned, stored: { cut, actions, ...(spent.length > 0 && { spent }) } };
}

/**
 * Returns a test of whether the outcome of a call, if it is kept, could go to another call. Outcomes are matched by
 * name and occurrence, and the new path may count the occurrences differently.
 */
function shiftable<E>(spans: readonly Span<E>[], failure: Failure<E>): (span: Span<E>, reason: Reason) => boolean {
  const byName = Map.groupBy(spans, ({ id }) => id.name);
  const isShared = ({ id }: Span<E>): boolean => byName.get(id.name)!.length > 1;
  // The other items of a loop have made calls that the failed item has yet to make.
  const failedItem = firstToEnd(spans.filter((span) => failure.includes(span) && isShared(span)));
  // Concurrent calls that run again may end in another order.
  const undoneAt = spans.findIndex(({ isCompensated }) => isCompensated);
  const concurrent = spans.find((span, at) => at > 0 && at >= undoneAt && !isAfter(span, spans[at - 1]));
  const mayReorder = ({ id }: Span<E>): boolean =>
    concurrent !== undefined && byName.get(id.name)!.at(-1)!.first >= concurrent.first;
  return (span, reason) =>
    reason === 'after-failure'
      ? isShared(span) || isAfter(span, failedItem)
      : reason === 'after-compensated' && isShared(span) && mayReorder(span);
}

/** The calls that have made a run fail, and those that its function has made afterwards. */
class Failure<E> {
  /** The index of the entry from which the run is ending. */
  readonly #ending: number;
  /** The failed calls whose errors are part of the run's error. */
  readonly #causes: ReadonlySet<Span<E>>;
  /** The earliest failed call that runs again. */
  readonly #first: Span<E> | undefined;
  readonly #includesAll: boolean;
  /** The values of `after` for which the function has made a call of ordinary work that has then failed. */
  readonly #batches = new Set<number>();
  /** If the function has thrown by itself, the calls that it has made since this outcome all clean up. */
  readonly #cleansUpFrom: number;

  constructor(
    { entries }: ContinuedJournal<E>,
    all: readonly Span<E>[],
    { calls }: RedriveChoices,
    partsOf: Parameters<typeof planRedrive<E>>[2],
  ) {
    this.#ending = endingOf(entries);
    this.#includesAll = calls === 'failed';
    const spans = all.filter(isReached);
    const failed = spans.filter(hasFailed).sort((a, b) => a.ordinal - b.ordinal);
    const isCancelled = entries.some(({ kind }) => kind === 'cancelling' || kind === 'cancelled');
    const end = isCancelled
      ? undefined
      : entries.findLast((entry) => entry.kind === 'aborted' || entry.kind === 'paused');
    const thrown = end as WorkflowFailure<E> | undefined;
    const causes = thrown && (thrown.causes ?? matchedCauses(failed, thrown.error, partsOf));
    const ordinals = new Set(causes?.outcomes);
    this.#causes = new Set(failed.filter(({ ordinal }) => ordinals.has(ordinal)));
    const [cause] = this.#causes;
    // The function has handled a failure if it went on to further work, other than after the cause.
    const work = spans.filter((span) => !span.isCleanup && span.first < this.#ending && !isAfter(span, cause));
    const latest = work.toSorted((a, b) => a.after - b.after || a.startMs - b.startMs).at(-1);
    const isUnhandled = (span: Span<E>): boolean => thrown !== undefined && !(latest && isAfter(latest, span));
    this.#first = failed.find((span) => this.#includesAll || span === cause || isUnhandled(span));
    const hasThrownAlone = thrown !== undefined && this.#first === undefined;
    this.#cleansUpFrom = hasThrownAlone ? (latest?.after ?? -1) + 1 : Number.POSITIVE_INFINITY;
    for (const span of this.#causes) if (isAfter(span, this.#first)) this.#batches.add(span.after);
  }

  /** Whether the call has failed, and runs again. */
  includes(span: Span<E>): boolean {
    if (!hasFailed(span)) return false;
    return this.#includesAll || (isReached(span) && span.end >= Math.min(this.#ending, this.#first?.end ?? Infinity));
  }

  /** Whether the call has cleaned up after the failure. A reply has `isCleanup` only so that it is never cancelled. */
  isCleanup(span: Span<E>): boolean {
    return span.isCleanup && span.id.type !== 'reply' && this.#isLate(span);
  }

  /** Whether the call was made because of the failure. */
  hasCaused(span: Span<E>): boolean {
    // Once a run is ending, only calls that clean up can succeed. The entries of waits do not say that they do.
    const isLateWait = workflowTraitsOf(span.id).work === 'wait' && span.outcome?.kind === 'done';
    if (isLateWait && isReached(span) && span.first > this.#ending) return true;
    return span.isCleanup && this.#isLate(span);
  }

  /** Whether the call came after the failure, and nothing shows that the function had gone on with its work. */
  mayHaveCaused(span: Span<E>): boolean {
    return isReached(span) && isAfter(span, this.#first) && !this.#batches.has(span.after);
  }

  #isLate(span: Span<E>): boolean {
    if (!isReached(span)) return false;
    return span.first > this.#ending || span.after >= this.#cleansUpFrom || isAfter(span, this.#first);
  }
}

/** Finds the causes by their errors. Of several failures with one error, a function can have thrown only the last. */
function matchedCauses<E>(
  failed: readonly Span<E>[],
  thrown: E,
  partsOf: Parameters<typeof planRedrive<E>>[2],
): WorkflowCauses {
  const { texts, isCollected } = partsOf(thrown);
  const outcomes = failed.flatMap(({ outcome, ordinal }) =>
    outcome?.kind === 'failed' && texts.includes(partsOf(outcome.error).texts[0]!) ? ordinal : [],
  );
  return { outcomes: isCollected ? outcomes : outcomes.slice(-1), isCollected };
}

/**
 * Ends a run. If the run has not received some signals that were sent with `startWith`, a new run with the same id may
 * begin and receive them. That is called a handover.
 */
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { FINAL_ERROR } from '../../queue/worker/hooks.ts';
import { RUN_END, type WithRunEnd } from '../../queue/worker/job-stats.ts';
import { type Outcome, type Parent, storedLimits } from '../storage/format/run.ts';
import { markRun } from '../storage/held-runs.ts';
import { hasReceivedStart, isPassedOnAmong, leaveBehind, nextRunText, replacementOf } from '../storage/next-run.ts';
import { finishedOutcome, warnOfLeftovers } from './endings.ts';
import type { FunctionHost } from './function/function-host.ts';
import { checkedResult } from './function/outgoing-values.ts';
import type { ClaimedRun, Journal } from './journal/journal.ts';
import { endGeneration, restartOutcome, signalsAt } from './restart.ts';

type Run = ClaimedRun & { readonly journal: Journal };

interface Finished {
  readonly outcome: Outcome;
  readonly isCancelled: boolean;
}

/** Returns the outcome that ends the claim, once the run's function, calls and compensations have all ended. */
export async function endRun(
  run: Run,
  host: FunctionHost,
  { outcome: returned, isCancelled }: Finished,
  report: (parent: Parent, outcome: Outcome) => Promise<void>,
): Promise<QueueOutcome> {
  const { definition, data, journal, id } = run;
  if (host.restart !== undefined && returned.kind === 'done') {
    warnOfLeftovers(run, host);
    return restartOutcome(run, host, host.restart.input);
  }
  const outcome = definition.result === undefined ? returned : await checkedResult(definition, data.version, returned);
  const finished = { outcome, isCancelled };
  // `position` is set if unreceived `startWith` signals begin a new run with this id. In that case, skip
  // `journal.finish()`, which may close the inbox. `journal.finish()` may also read more `startWith` signals, so
  // `startingSignal()` is called again after it.
  let position = startingSignal(run, host, finished);
  const follows = position === undefined ? await journal.finish() : undefined;
  position ??= startingSignal(run, host, finished);
  const next = position === undefined ? undefined : await handoverOutcome(run, host, finished, position);
  if (hasFailed(finished) && waitingSignals(run, host).length > 0)
    await journal.persist(() => markRun(run.store, run.jobId, data, 'held'));
  if (next === undefined) journal.messages.unread.report(definition.context, definition.name, id);
  if (data.parent !== undefined) await report(data.parent, finished.outcome);
  warnOfLeftovers(run, host);
  return (
    next ?? {
      follows: { ...follows, ...journal.follows },
      ...finishedOutcome(run, finished),
      ...endOf(run, finished, false),
    }
  );
}

function endOf({ definition, journal }: Run, { outcome }: Finished, startsNext: boolean): WithRunEnd {
  const nowMs = definition.context.serverClock.now();
  const tookMs = nowMs - (journal.summary.beganAtMs ?? nowMs);
  return { [RUN_END]: { hasCompleted: outcome.kind === 'done', tookMs, startsNext } };
}

const hasFailed = ({ outcome, isCancelled }: Finished): boolean => outcome.kind !== 'done' && !isCancelled;

/** Returns the inbox positions of the unreceived signals that were sent with `startWith`. */
function waitingSignals({ data, journal: { messages } }: Run, host: FunctionHost): number[] {
  if (messages.unread.count === 0 || data.parent !== undefined) return [];
  return host.kernel.unreadSignals.filter((position) => messages.signals.get(position)?.start !== undefined);
}

/** Returns the inbox position of the signal that starts the next run, or undefined if no new run begins. */
function startingSignal(run: Run, host: FunctionHost, finished: Finished): number | undefined {
  const waiting = waitingSignals(run, host);
  if (waiting.length === 0 || hasFailed(finished)) return undefined;
  const { signals, unread, cancellation, cancellationPosition } = run.journal.messages;
  const unreceived = new Set(unread.positions);
  const received = [...signals].filter(([position]) => !unreceived.has(position)).map(([, signal]) => signal);
  // A signal that was sent after the function had ended, or after the cancellation, always starts a run. Another does
  // so only if this run was not cancelled, and has received such a signal. Without the second condition, a function
  // that never receives them would start new runs forever.
  const continues = !finished.isCancelled && cancellation === undefined && hasReceivedStart(run.data, received);
  return waiting.find((position) => continues || position > cancellationPosition || signals.get(position)!.isLate);
}

/**
 * Returns the `release` outcome that makes the run's job continue as a new run with the same id.
 *
 * @param position That of the signal which starts the new run.
 */
async function handoverOutcome(
  run: Run,
  host: FunctionHost,
  finished: Finished,
  position: number,
): Promise<QueueOutcome> {
  const { definition, data, journal, store } = run;
  const { signals, unread } = journal.messages;
  const isPassedOn = isPassedOnAmong(signals.values());
  const carried = new Set(
    host.kernel.unreadSignals.filter((each) => signals.has(each) && isPassedOn(signals.get(each)!)),
  );
  const others = [...unread.positions].filter((each) => !carried.has(each));
  const [first, ...left] = await signalsAt(run, new Set([position, ...others]));
  if (left.length > 0) await journal.persist(() => leaveBehind(store, data, left));
  const code = { version: definition.version, limits: storedLimits(definition) };
  const release = await endGeneration(run, host, carried, undefined, (ending) =>
    nextRunText(definition.context, data, { ...ending, first: first!, code }),
  );
  const ended = finishedOutcome(run, finished);
  const failure = FINAL_ERROR in ended && { [FINAL_ERROR]: ended[FINAL_ERROR] };
  return { ...release, ...replacementOf(first!.start!.context), ...failure, ...endOf(run, finished, true) };
}

/**
 * Ends a run. If the run has not received some signals that were sent with `startWith`, a new run with the same id may
 * begin and receive them. That is called a handover.
 */
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { shown } from '../../../runtime/errors/engine-error.ts';
import { FINAL_ERROR } from '../../queue/worker/hooks.ts';
import { RUN_END, type WithRunEnd } from '../../queue/worker/job-stats.ts';
import { type Outcome, type Parent, storedLimits } from '../storage/format.ts';
import { hasReceivedStart, nextRunText, replacementOf } from '../storage/next-run.ts';
import { finishedOutcome, warnOfLeftovers } from './endings.ts';
import type { FunctionHost } from './function/function-host.ts';
import { checkedResult } from './function/outgoing-values.ts';
import type { ClaimedRun, Journal } from './journal/journal.ts';
import { endGeneration, restartOutcome } from './restart.ts';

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
  const finished = { outcome: await checkedResult(definition, data.version, returned), isCancelled };
  // `next` is set if unreceived `startWith` signals begin a new run with this id. In that case, skip
  // `journal.finish()`, which may close the inbox. `journal.finish()` may also read more `startWith` signals, so
  // `handoverOutcome()` is called again after it.
  let next = await handoverOutcome(run, host, finished);
  const follows = next === undefined ? await journal.finish() : undefined;
  next ??= await handoverOutcome(run, host, finished);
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

/**
 * Returns the inbox positions of the unreceived `startWith` signals that a new run with the same id must get. An empty
 * list means that no new run begins.
 */
function signalsToPassOn({ data, journal: { messages } }: Run, host: FunctionHost, finished: Finished): number[] {
  if (messages.unread.count === 0 || data.parent !== undefined) return [];
  const signalAt = (position: number) => messages.signals.get(position);
  const left = host.kernel.unreadSignals.filter((position) => signalAt(position)?.start !== undefined);
  const late = left.filter((position) => signalAt(position)!.isLate);
  const unread = new Set(messages.unread.positions);
  const received = [...messages.signals].filter(([position]) => !unread.has(position)).map(([, signal]) => signal);
  // `late` has the signals that were sent after the function had ended. They always go to the next run. The other
  // signals in `left` go there only if this run was not cancelled, and has received a `startWith` signal. Without the
  // second condition, a function that never receives such signals would start new runs forever.
  if (finished.isCancelled || messages.cancellation !== undefined || !hasReceivedStart(data, received)) return late;
  return finished.outcome.kind === 'done' || late.length > 0 ? left : [];
}

/**
 * Returns the `release` outcome that makes the run's job continue as a new run with the same id. Returns undefined if
 * no new run begins.
 */
async function handoverOutcome(run: Run, host: FunctionHost, finished: Finished): Promise<QueueOutcome | undefined> {
  const carried = new Set(signalsToPassOn(run, host, finished));
  if (carried.size === 0) return undefined;
  const { definition, data, journal, id } = run;
  const { context, name, version } = definition;
  const { signals, unread } = journal.messages;
  const dropped = new Set(
    [...unread.positions].filter((each) => !carried.has(each)).map((each) => signals.get(each)!.name),
  );
  let owner: string | undefined;
  const release = await endGeneration(run, host, carried, undefined, (ending) => {
    owner = ending.first.start!.context;
    return nextRunText(context, data, { ...ending, code: { version, limits: storedLimits(definition) } });
  });
  if (dropped.size > 0) {
    const message = `run ${id} of workflow ${name} was replaced by the next run without receiving some signals, which are dropped (${Array.from(dropped, shown).slice(0, 5).join(', ')})`;
    context.warnings.emit('QUORATE_WORKFLOW', message);
  }
  const ended = finishedOutcome(run, finished);
  const failure = FINAL_ERROR in ended && { [FINAL_ERROR]: ended[FINAL_ERROR] };
  return { ...release, ...replacementOf(owner), ...failure, ...endOf(run, finished, true) };
}

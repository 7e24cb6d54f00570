/** Compares what a run has done outside its function with a model. */
import { isFinal, type ModelCall } from './model-calls.fixture.ts';
import { latestStartMs } from './model-limits.fixture.ts';
import { checkSpent } from './model-redrive.fixture.ts';
import type { ModelRun } from './model-run.fixture.ts';
import { childId, childOf, Disagreement, type ObservedRun, recordedToken } from './observation.fixture.ts';
import type { Step } from './program.fixture.ts';

function ensure(holds: boolean, otherwise: string): void {
  if (!holds) throw new Disagreement(otherwise);
}

type Runs = ReadonlyMap<string, ObservedRun>;

/** @param restarts Whether the function restarts where it would return. */
export function checkEffects(model: ModelRun, runs: Runs, restarts: boolean): void {
  const { run, outcome } = model;
  const state = restarts && model.state === 'completed' ? 'restarted' : model.state;
  ensure(run.state === state, `expected the run to be ${state}, but it is ${run.state}: ${run.outcome}`);
  if (outcome === undefined) return;
  const expected = 'error' in outcome ? outcome.error : restarts ? undefined : outcome.value;
  ensure(run.outcome === expected, `expected the run to end with ${expected}, but it has ended with ${run.outcome}`);
  const left = model.signals.map(({ value }) => value).join();
  ensure(run.unreceived.join() === left, `expected the unreceived signals [${left}], but saw [${run.unreceived}]`);
  checkOneHistory(model);
  for (const call of model.pending) checkCall(model, call, runs);
  if (run.earlier !== undefined) checkRedrive(model, run.earlier);
  if (run.earlier !== undefined) checkSpent(run, run.earlier);
  checkCompensations(model, runs);
}

/** Checks a call as soon as it ends, which spares the search all orders that begin with a wrong one. */
export function checkCall(model: ModelRun, call: ModelCall, runs: Runs): void {
  const { run } = model;
  if (call.node.kind === 'step') checkStep(model, call, call.node, runs);
  else if (call.node.kind === 'child') checkChild(model, call, childOf(runs, run, call.id));
  else checkTimer(model, call);
  if (run.earlier !== undefined) checkRedrivenCall(run, call, run.earlier, runs);
}

function checkRedrive({ run, outcome }: ModelRun, earlier: ObservedRun): void {
  const isOldFailure = outcome !== undefined && 'error' in outcome && /^step\S+\.\d/.test(outcome.error);
  ensure(
    !isOldFailure || earlier.outcome !== run.outcome,
    `the call that has failed with ${run.outcome} is not repeated`,
  );
}

function checkRedrivenCall(run: ObservedRun, call: ModelCall, earlier: ObservedRun, runs: Runs): void {
  const { id, node, isKept } = call;
  const key = run.log.executions.get(id)?.[0]?.key;
  const child = node.kind === 'child' ? childOf(runs, run, id) : undefined;
  ensure(isKept !== true || (key ?? child) === undefined, `${id} was executed again, although its outcome was kept`);
  const keyBefore = earlier.log.executions.get(id)?.[0]?.key;
  const hasNewKey = key !== undefined && keyBefore !== undefined ? key !== keyBefore : undefined;
  const isNew = child === undefined ? hasNewKey : child.id !== childId(run, id);
  const expected = earlier.fates?.get(id)?.isNew ?? isNew;
  ensure(isNew === undefined || isNew === expected, `${id} ${expected ? 'has kept its' : 'has a new'} key or id`);
}

/** "A run has one history." */
function checkOneHistory({ run, allowances, calls }: ModelRun): void {
  const { traces, executions } = run.log;
  const tracesMax = 1 + (run.overtaken ?? 0);
  ensure(
    allowances.repeats || traces.length <= tracesMax,
    'the function was replayed although its worker had it in the cache',
  );
  if (allowances.lostHistory || run.trace.length === 0) return;
  for (const { lines } of traces) {
    const fork = lines.find(({ text }, index) => text !== run.trace[index]?.text);
    ensure(fork === undefined, `another execution of the function saw "${fork?.text}"`);
  }
  for (const id of executions.keys())
    ensure(
      calls.some((call) => call.id === id && !call.isRejected),
      `${id} has run after its cancellation`,
    );
}

function checkTimer({ run, allowances }: ModelRun, { id, calledAt }: ModelCall): void {
  const startMs = run.timerStarts.get(id);
  if (startMs === undefined) return;
  const { tieMs, lagMs } = allowances;
  const isTimely = startMs >= calledAt.fromMs - tieMs && startMs <= calledAt.untilMs + lagMs + tieMs;
  ensure(isTimely, `${id} was called at ${calledAt.fromMs} ms, but its timer has started at ${startMs} ms`);
}

function checkStep(
  { run, allowances, endedAt }: ModelRun,
  { id, calledAt, cancelledAt, mayHaveLost }: ModelCall,
  step: Step,
  runs: Runs,
): void {
  const { tieMs, lagMs, repeats, lostHistory } = allowances;
  const executions = run.log.executions.get(id) ?? [];
  ensure(new Set(executions.map(({ key }) => key)).size <= 1, `the executions of ${id} have different keys`);
  if (lostHistory) return;
  const latestMs = (dueMs: number): number => latestStartMs(step, dueMs, run, runs, allowances) + lagMs + tieMs;
  if (step.limits !== undefined && executions.length === 0 && cancelledAt !== undefined && run.earlier === undefined)
    ensure(cancelledAt.fromMs <= latestMs(calledAt.untilMs), `${id} has waited although its limits were free`);
  const lines = run.log.traces.flatMap(({ worker, lines }) => lines.map((line) => ({ ...line, worker })));
  const settled = id === step.name ? run.trace.findIndex(({ text }) => text.startsWith(`${id} `)) : -1;
  const isOnly = !run.trace.some(({ text }) => text === `calls ${id}~2`);
  const settlements = settled >= 0 && isOnly ? lines.filter(({ text }) => text === run.trace[settled]!.text) : [];
  // If the loser of a race gets a signal, its next calls are held. Those with `cleanup` run when the function fails.
  const heldUntilMs = step.cleanup && mayHaveLost ? (endedAt?.untilMs ?? 0) : 0;
  for (const [index, execution] of executions.entries()) {
    const { token, attempt, startMs, endMs = startMs, worker } = execution;
    const before = executions[index - 1];
    const failure = executions
      .filter((each) => each.attempt === attempt - 1 && each.ending === 'throws')
      .sort((a, b) => a.endMs! - b.endMs!)[0];
    const dueMs = attempt === 1 ? calledAt.fromMs : (failure?.endMs ?? Number.NaN) + step.retryDelayMs;
    ensure(attempt <= step.attemptsMax && startMs >= dueMs - tieMs, `${token} is attempt ${attempt}, which is not due`);
    ensure(startMs <= latestMs(Math.max(dueMs, calledAt.untilMs, heldUntilMs)), `${token} has begun late`);
    ensure(attempt >= (before?.attempt ?? 1), `${token} repeats an attempt whose failure was recorded`);
    ensure(
      repeats || before === undefined || (attempt > before.attempt && !isFinal(before, step)),
      `${token} is a repeat`,
    );
    ensure(before === undefined || before.token !== recordedToken(run, id), `${token} repeats a recorded step`);
    ensure(
      cancelledAt === undefined || failure === undefined || failure.endMs! <= cancelledAt.untilMs + tieMs,
      `${token} retries a step that had been cancelled`,
    );
    ensure(
      settlements.every((line) => (line.worker === worker && !repeats ? endMs : startMs) <= line.atMs),
      `${id} has settled before ${token} had ended`,
    );
    if (repeats) continue;
    ensure(endMs <= run.finishedMs + tieMs, `the run has ended before ${token}`);
    ensure(cancelledAt !== undefined || execution.ending !== 'aborts', `${token} was aborted without a cancellation`);
    const abortedByMs = (cancelledAt?.untilMs ?? Number.POSITIVE_INFINITY) + lagMs + tieMs;
    ensure(step.ignoresAbort || execution.ending === 'aborts' || endMs <= abortedByMs, `${token} was not aborted`);
  }
}

function checkChild({ allowances }: ModelRun, call: ModelCall, child: ObservedRun | undefined): void {
  if (child === undefined) return;
  const { id, isRejected, cancelledAt } = call;
  const { tieMs, lagMs } = allowances;
  ensure(!isRejected, `${id} was started after its cancellation`);
  const { fromMs, untilMs } = call.calledAt;
  const isTimely = child.startedMs >= fromMs - tieMs && child.startedMs <= untilMs + lagMs + tieMs;
  ensure(isTimely, `${id} was called at ${fromMs} ms, but was started at ${child.startedMs} ms`);
  const reachedMs = child.inputs[0]?.atMs;
  if (reachedMs !== undefined)
    ensure(cancelledAt !== undefined && reachedMs >= cancelledAt.fromMs - tieMs, `${id} was cancelled for no reason`);
  if (cancelledAt === undefined) return;
  const endedMs = child.trace.at(-1)?.atMs ?? 0;
  ensure(
    (reachedMs ?? endedMs) <= cancelledAt.untilMs + lagMs + tieMs,
    `the cancellation has not reached ${id} in time`,
  );
}

/** Whether a call must be compensated if its run fails, may be, or must not be. */
function compensationOf({ run, allowances }: ModelRun, { id, node, outcome }: ModelCall): 'must' | 'may' | 'never' {
  if (!('compensates' in node) || !node.compensates) return 'never';
  if (outcome !== undefined && 'value' in outcome) return 'must';
  if (node.kind === 'child') return 'never';
  const executions = run.log.executions.get(id) ?? [];
  const isRefused = executions.some(({ ending, token }) => ending === 'refuses' && token === recordedToken(run, id));
  if (isRefused) return 'never';
  // "A step's compensate can run although the step did nothing."
  const isCertain = executions.length > 0 && !executions.some(({ ending }) => ending === 'refuses');
  return isCertain && !allowances.lostHistory ? 'must' : 'may';
}

function checkCompensations(model: ModelRun, runs: Runs): void {
  const { run, allowances, state } = model;
  const seen = run.log.compensations;
  const undone = (call: ModelCall): boolean => seen.some((each) => each.call === call.id);
  const calls = state === 'completed' ? [] : model.calls.toReversed();
  const expected = calls.filter((call) => {
    const rule = compensationOf(model, call);
    return rule === 'must' || (rule === 'may' && undone(call));
  });
  for (const { id, node, outcome } of expected) {
    const last = seen.findLast(({ call }) => call === id);
    ensure(last !== undefined, `${id} was not compensated`);
    const undoes = node.kind === 'child' ? childOf(runs, run, id)?.id : run.log.executions.get(id)?.[0]?.key;
    ensure(undoes === undefined || last!.undoes === undoes, `the compensation of ${id} undoes another key`);
    // The last compensation of a call that is only possibly compensated may belong to a lost history.
    const result = outcome !== undefined && 'value' in outcome ? outcome.value : undefined;
    const isDoubtful = allowances.lostHistory && result === undefined;
    ensure(isDoubtful || last!.result === result, `the compensation of ${id} got the result ${last!.result}`);
  }
  const ids = seen.map(({ call }) => call);
  if (allowances.lostHistory) return;
  const order = allowances.repeats ? ids.filter((id, index) => id !== ids[index - 1]) : ids;
  const wanted = expected.map(({ id }) => id);
  ensure(order.join() === wanted.join(), `expected the compensations [${wanted}], but saw [${ids}]`);
}

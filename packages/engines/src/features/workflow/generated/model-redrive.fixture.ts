/** The model of a redrive: what becomes of the calls that a run had made before it. */
import type { Ending, ModelCall, Situation } from './model-calls.fixture.ts';
import type { ObservedRun } from './observation.fixture.ts';

/** Whether a call that the function makes again gets its earlier outcome, without being executed. */
export function keepingOf({ id, node }: ModelCall, { earlier }: ObservedRun): 'must' | 'may' | 'never' {
  const outcome = earlier?.recorded.get(id);
  if (outcome === undefined || earlier!.compensated.has(id)) return 'never';
  // A signal is received again like any other.
  if (node.kind === 'receive' && 'value' in outcome && outcome.value !== undefined) return 'never';
  // A failure stays if the function has handled it. What has cleaned up after the failure must do so again.
  return 'error' in outcome || node.cleanup ? 'may' : 'must';
}

/** Adds the earlier outcome to the endings of a call. It comes at once, at any place among the older events. */
export function withKept(
  call: ModelCall,
  { run, allowances, signals }: Situation,
  own: Ending[],
  rejection: Ending[],
): Ending[] {
  const keeping = keepingOf(call, run);
  if (keeping === 'never') return own;
  const outcome = run.earlier!.recorded.get(call.id)!;
  const untilMs = call.calledAt.untilMs + allowances.lagMs;
  const kept = { fromMs: 0, untilMs, outcome, isOptional: keeping === 'may', isKept: true };
  if (keeping === 'may') return [kept, ...own];
  // A signal that was sent meanwhile comes before the timeout.
  const sentByMs = (run.timerStarts.get(call.id) ?? call.calledAt.untilMs) + allowances.tieMs;
  const isOvertaken = signals.some(({ name, atMs }) => name === call.node.name && atMs <= sentByMs);
  const others = [...own.filter(({ signal }) => signal !== undefined), ...rejection];
  return [{ ...kept, isOptional: isOvertaken }, ...others.map((ending) => ({ ...ending, isOptional: true }))];
}

/** "Only calls that were compensated or rewound get new keys." Undefined if either is right. */
export function hasNewIdentity({ id, node }: ModelCall, earlier: ObservedRun): boolean | undefined {
  return earlier.compensated.has(id) || (node.cleanup ? undefined : false);
}

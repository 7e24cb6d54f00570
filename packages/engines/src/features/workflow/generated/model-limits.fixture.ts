/** The limits for which steps compete, and the model of them. */
import { type Allowances, Disagreement, type Execution, type ObservedRun } from './observation.fixture.ts';
import type { Step } from './program.fixture.ts';

export const QUOTA = { max: 2, windowMs: 1500 } as const;
/** How long a free slot may take to reach a step, beyond the lag of its worker. */
const SLOT_MS = 1100;

type Runs = ReadonlyMap<string, ObservedRun>;

const usersOf = (runs: Runs, limit: 'permit' | 'quota'): Execution[] =>
  [...runs.values()]
    .flatMap(({ log }) => [...log.executions.values()].flat())
    .filter(({ limits }) => limits?.includes(limit))
    .sort((a, b) => a.startMs - b.startMs);

/** The key has one permit, and "no period of windowMs contains more than max calls". */
export function checkLimitsHold(runs: Runs, { repeats, tieMs }: Allowances): void {
  const holders = usersOf(runs, 'permit');
  // A worker that is paused may go on after it has lost its permit, or after the time at which it was counted.
  if (repeats) return;
  for (const [index, { token, startMs }] of holders.entries())
    if (startMs < (holders[index - 1]?.endMs ?? 0)) throw new Disagreement(`${token} has run without the permit`);
  const calls = usersOf(runs, 'quota');
  for (const [index, { token, startMs }] of calls.entries())
    if (startMs + tieMs < (calls[index - QUOTA.max]?.startMs ?? Number.NEGATIVE_INFINITY) + QUOTA.windowMs)
      throw new Disagreement(`${token} exceeds the quota`);
}

/**
 * "While steps are waiting, the quota must be used." Returns the latest time at which an attempt may begin that was due
 * at `dueMs`: soon after all its limits have first been free for long enough.
 */
export function latestStartMs(
  { limits }: Step,
  dueMs: number,
  run: ObservedRun,
  runs: Runs,
  { repeats }: Allowances,
): number {
  if (limits === undefined) return dueMs;
  // A worker that has crashed keeps its permit and its tickets until they expire.
  if (repeats) return Number.POSITIVE_INFINITY;
  const calls = limits.includes('quota') ? usersOf(runs, 'quota') : [];
  const busy = [
    ...(limits.includes('permit') ? usersOf(runs, 'permit') : []).map(({ startMs, endMs }) => [startMs, endMs!]),
    ...calls.slice(QUOTA.max - 1).map(({ startMs }, index) => [startMs, calls[index]!.startMs + QUOTA.windowMs]),
  ].sort(([a], [b]) => a! - b!);
  // The calls from before a redrive still count, but are no longer in the logs.
  const isRedriven = [run, ...runs.values()].some(({ earlier }) => earlier !== undefined);
  let freeMs = dueMs + (isRedriven ? QUOTA.windowMs : 0);
  for (const [fromMs, untilMs] of busy) if (fromMs! <= freeMs + SLOT_MS) freeMs = Math.max(freeMs, untilMs!);
  return freeMs + SLOT_MS;
}

import { assert } from '@quorate/patterns/base';
import type { Model, Part } from './model.ts';
import type { Operation, Verdict } from './operation.ts';
import { type PartResult, PartRun } from './part-run.ts';

/** Number of search steps that one part (an independent subset of the history) runs before the next gets a turn. */
const SLICE_STEPS = 4096;
const BYTES_MAX = 1 << 30;

export interface CheckOptions {
  /**
   * Called every few thousand steps. Return true to stop; the verdict is then `unknown` unless a violation was found.
   */
  readonly stop?: () => boolean;
  /** Maximum model steps over all parts, after which the verdict is `unknown`. Default: no limit. */
  readonly stepsMax?: number;
  /** Approximate memory limit over all parts, after which the verdict is `unknown`. Default 1 GiB. */
  readonly bytesMax?: number;
  /** Called every few thousand steps. */
  readonly onProgress?: (progress: CheckProgress) => void;
}

export interface CheckProgress {
  readonly steps: number;
  readonly parts: number;
  /** Number of parts that have a verdict. */
  readonly decided: number;
}

export interface CheckResult {
  readonly verdict: Verdict;
  readonly steps: number;
  readonly parts: readonly PartResult[];
}

/**
 * Checks whether a history is linearizable, that is, whether the model accepts some order of its operations that
 * respects real time (Herlihy and Wing, TOPLAS 1990).
 *
 * Parts are searched round-robin, so a violation in a small part is found even if another part is intractable. The
 * first illegal part ends the check. The problem is NP-complete, so pass `stop` or a limit.
 */
export function checkHistory<Input, Output, State>(
  history: readonly Operation<Input, Output>[],
  model: Model<Input, Output, State>,
  options: CheckOptions = {},
): CheckResult {
  for (const [index, operation] of history.entries()) {
    assert(
      operation.call <= operation.return,
      `operation ${index} of the history: expected numbers with call ≤ return, got ${operation.call} and ${operation.return}`,
    );
  }
  const runs = partsOf(history, model).map((part) => new PartRun(part, model, history));
  searchInTurn(runs, options);
  for (const run of runs) if (run.verdict === undefined) run.end('unknown');
  const parts = runs.map((run) => run.result());
  return { verdict: verdictOf(parts), steps: parts.reduce((sum, part) => sum + part.steps, 0), parts };
}

function searchInTurn<I, O, S>(runs: readonly PartRun<I, O, S>[], options: CheckOptions): void {
  const { stop, stepsMax = Infinity, bytesMax = BYTES_MAX, onProgress } = options;
  let [steps, bytes, decided] = [0, 0, 0];
  let waiting = [...runs];
  while (waiting.length > 0) {
    for (const run of waiting) {
      if (steps >= stepsMax || stop?.() === true) return;
      const [stepsBefore, bytesBefore] = [run.steps, run.bytes];
      run.advance(Math.min(SLICE_STEPS, stepsMax - steps), bytesMax);
      if (run.verdict === 'illegal') return;
      if (run.verdict === undefined && bytes - bytesBefore + run.bytes > bytesMax) run.end('unknown');
      steps += run.steps - stepsBefore;
      bytes += run.bytes - bytesBefore;
      if (run.verdict !== undefined) decided += 1;
      onProgress?.({ steps, parts: runs.length, decided });
    }
    waiting = waiting.filter((run) => run.verdict === undefined);
  }
}

function partsOf<I, O, S>(history: readonly Operation<I, O>[], model: Model<I, O, S>): readonly Part[] {
  const all = history.map((_, index) => index);
  if (model.partition === undefined) return [{ name: 'all operations', operations: all }];
  const parts = model.partition(history);
  const covered = parts.flatMap((part) => part.operations).sort((a, b) => a - b);
  assert(
    covered.length === all.length && covered.every((index, at) => index === at),
    `model ${model.name}: partition() must put each of the ${all.length} operations into exactly one part`,
  );
  return parts;
}

function verdictOf(parts: readonly PartResult[]): Verdict {
  if (parts.some((part) => part.verdict === 'illegal')) return 'illegal';
  return parts.every((part) => part.verdict === 'linearizable') ? 'linearizable' : 'unknown';
}

/** `quorate sim operations`: simulates an operator, and reports violations with a command to repeat them. */
import { OperationsRun } from '@quorate/scenarios/operations';
import { formatSeed, parseSeed } from '@quorate/sim/random';
import { pluralize } from '../support/pluralize.ts';
import { add, listOf, type Output } from './simulate-kv.ts';

interface Asked {
  readonly seed: string;
  readonly seeds: number;
  readonly steps: number;
  readonly json: boolean;
}

/** Resolves with the exit status, which is 1 if a guarantee was violated. */
export async function simulateOperations(
  asked: Asked,
  { out, progress }: Output,
  signal: AbortSignal,
): Promise<number> {
  const { seeds, steps, json } = asked;
  const first = BigInt(formatSeed(parseSeed(asked.seed)));
  const procedures = new Map<string, number>();
  const sums = { seeds: 0, simulatedMs: 0, crashes: 0, writes: 0, violations: 0 };
  while (sums.seeds < seeds && !signal.aborted) {
    const seed = formatSeed(parseSeed(BigInt.asUintN(64, first + BigInt(sums.seeds))));
    const result = await new OperationsRun({ seed, steps }).run();
    sums.seeds += 1;
    for (const name of ['simulatedMs', 'crashes', 'writes'] as const) sums[name] += result[name];
    sums.violations += result.violations.length;
    const taken = [...result.procedures, ...result.carelessSteps.map((step) => `careless ${step}`)];
    add(
      procedures,
      taken.map((name) => [name, 1]),
    );
    if (json) out(JSON.stringify(result));
    else if (result.violations.length > 0) {
      out(`seed ${seed}: ${taken.join(', ')}`);
      for (const { timeMs, check, what } of result.violations)
        out(`  ${(timeMs / 1000).toFixed(3)} s  ${check}: ${what}`);
      out(`  to reproduce: quorate sim operations --seeds 1 --seed ${seed} --steps ${steps}`);
    }
    progress(`${sums.seeds} of ${pluralize(seeds, 'seed')}, ${pluralize(sums.violations, 'violation')}`);
    // Yield to the event loop, so that signals are handled.
    await new Promise((resolve) => setImmediate(resolve));
  }
  progress('');
  if (!json) {
    out(
      `${pluralize(sums.seeds, 'seed')}: ${(sums.simulatedMs / 1000).toFixed(0)} s simulated, ${sums.crashes} crashes, ${sums.writes} acknowledged writes`,
    );
    out(`procedures  ${listOf(procedures)}`);
    out(pluralize(sums.violations, 'violation'));
  }
  return sums.violations === 0 ? 0 : 1;
}

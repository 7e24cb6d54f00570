/**
 * `quorate sim store`: simulates processes that share data under faults, and reports violations with a command to
 * reproduce them.
 */
import { STORE_FAULTS, type StoreFault, StoreRun, type StoreSeedOptions } from '@quorate/scenarios/store';
import { formatSeed, parseSeed } from '@quorate/sim/random';
import type { Command } from 'commander';
import { pluralize } from '../support/pluralize.ts';

interface Asked extends StoreSeedOptions {
  readonly faults: readonly StoreFault[];
  readonly seeds: number;
  readonly json: boolean;
}

interface Output {
  out(line: string): void;
  /** Shows a status line on a terminal, replacing the previous one. */
  progress(line: string): void;
}

/** Parses the value of `--faults`. */
export function readStoreFaults(text: string = 'all', command: Command): readonly StoreFault[] {
  if (text === 'all') return STORE_FAULTS;
  if (text === 'none') return [];
  const asked = text.split(',').map((name) => name.trim());
  const unknown = asked.find((name) => !STORE_FAULTS.includes(name as StoreFault));
  if (unknown !== undefined)
    command.error(`error: unknown fault "${unknown}": expected all, none, ${STORE_FAULTS.join(', ')}`);
  return STORE_FAULTS.filter((fault) => asked.includes(fault));
}

/** Resolves with the exit status, which is 1 if a guarantee was violated. */
export async function simulateStore(asked: Asked, { out, progress }: Output, signal: AbortSignal): Promise<number> {
  const { seeds, nodes, seconds, json, replicas, sloppy = false, core = false } = asked;
  const { faults: drawn } = asked;
  const named = drawn.length === STORE_FAULTS.length ? 'all' : drawn.join() || 'none';
  const also = `--faults ${named}${replicas === undefined ? '' : ` --replicas ${replicas}${sloppy ? ' --sloppy' : ''}`}${core ? ' --core' : ''}`;
  const first = BigInt(formatSeed(parseSeed(asked.seed)));
  const faults = new Map<string, number>();
  const sums = { seeds: 0, simulatedMs: 0, events: 0, writes: 0, violations: 0 };
  for (let i = 0; i < seeds && !signal.aborted; i++) {
    const seed = formatSeed(parseSeed(BigInt.asUintN(64, first + BigInt(i))));
    const result = await new StoreRun({ seed, nodes, seconds, replicas, sloppy, core, faults: drawn }).run();
    if (json) out(JSON.stringify({ ...result, faults: Object.fromEntries(result.faults) }));
    sums.seeds += 1;
    sums.simulatedMs += result.simulatedMs;
    sums.events += result.events;
    sums.writes += result.writes;
    sums.violations += result.violations.length;
    for (const [kind, count] of result.faults) faults.set(kind, (faults.get(kind) ?? 0) + count);
    if (result.violations.length > 0 && !json) {
      out(`seed ${seed}`);
      for (const { timeMs, check, what } of result.violations)
        out(`  ${(timeMs / 1000).toFixed(3)} s  ${check}: ${what}`);
      out(`  to reproduce: quorate sim store --seeds 1 --seed ${seed} --nodes ${nodes} --seconds ${seconds} ${also}`);
    }
    progress(`${sums.seeds} of ${pluralize(seeds, 'seed')}, ${pluralize(sums.violations, 'violation')}`);
    // Yield to the event loop, so that signals are handled.
    await new Promise((resolve) => setImmediate(resolve));
  }
  progress('');
  if (json) return sums.violations === 0 ? 0 : 1;
  const struck = [...faults].sort(([, a], [, b]) => b - a).map(([kind, count]) => `${kind} ${count}`);
  out(`${pluralize(sums.seeds, 'seed')}: ${(sums.simulatedMs / 1000).toFixed(0)} s simulated, ${sums.events} events`);
  out(`faults      ${struck.join(', ') || 'none'}`);
  out(`writes      ${sums.writes}`);
  out(pluralize(sums.violations, 'violation'));
  return sums.violations === 0 ? 0 : 1;
}

/**
 * `quorate sim kv`: simulates the transactional key-value store, and reports violations with a command to repeat them.
 */
import { KvRun, type KvSeedOptions, measureKvCost } from '@quorate/scenarios/kv';
import { formatSeed, parseSeed } from '@quorate/sim/random';
import { columns } from '../support/columns.ts';
import { pluralize } from '../support/pluralize.ts';

interface Asked extends KvSeedOptions {
  readonly seeds: number;
  /** The value of `--faults`. */
  readonly faults: string;
  readonly json: boolean;
}

export interface Output {
  out(line: string): void;
  progress(line: string): void;
}

/** Resolves with the exit status, which is 1 if a guarantee was violated. */
export async function simulateKv(asked: Asked, { out, progress }: Output, signal: AbortSignal): Promise<number> {
  const { seeds, nodes, seconds, timestamps, families, json } = asked;
  const first = BigInt(formatSeed(parseSeed(asked.seed)));
  const [faults, reached, outcomes] = [new Map<string, number>(), new Map<string, number>(), new Map<string, number>()];
  const sums = { seeds: 0, simulatedMs: 0, events: 0, violations: 0 };
  while (sums.seeds < seeds && !signal.aborted) {
    const seed = formatSeed(parseSeed(BigInt.asUintN(64, first + BigInt(sums.seeds))));
    const result = await new KvRun({ seed, nodes, seconds, timestamps, families }).run();
    sums.seeds += 1;
    sums.simulatedMs += result.simulatedMs;
    sums.events += result.events;
    sums.violations += result.violations.length;
    add(faults, result.injected);
    add(reached, result.marks);
    add(outcomes, Object.entries(result.transactions));
    if (json)
      out(
        JSON.stringify({
          ...result,
          injected: Object.fromEntries(result.injected),
          marks: Object.fromEntries(result.marks),
        }),
      );
    else if (result.violations.length > 0) {
      out(`seed ${seed}`);
      for (const { timeMs, check, what } of result.violations)
        out(`  ${(timeMs / 1000).toFixed(3)} s  ${check}: ${what}`);
      const flags = `--nodes ${nodes} --seconds ${seconds} --faults ${asked.faults} --timestamps ${timestamps}`;
      out(`  to reproduce: quorate sim kv --seeds 1 --seed ${seed} ${flags}`);
    }
    progress(`${sums.seeds} of ${pluralize(seeds, 'seed')}, ${pluralize(sums.violations, 'violation')}`);
    // Yield to the event loop, so that signals are handled.
    await new Promise((resolve) => setImmediate(resolve));
  }
  progress('');
  if (!json) {
    out(`${pluralize(sums.seeds, 'seed')}: ${(sums.simulatedMs / 1000).toFixed(0)} s simulated, ${sums.events} events`);
    out(`faults        ${listOf(faults)}`);
    out(`ranges        ${listOf(reached)}`);
    out(`transactions  ${listOf(outcomes)}`);
    out(pluralize(sums.violations, 'violation'));
  }
  return sums.violations === 0 ? 0 : 1;
}

/** `--measure`: prints what a transaction costs in clusters of these sizes. */
export async function measureKv(
  sizes: readonly number[],
  { seed, timestamps, json }: Pick<Asked, 'seed' | 'timestamps' | 'json'>,
  { out, progress }: Output,
  signal: AbortSignal,
): Promise<number> {
  const rows = [['NODES', 'RANGES', 'TRANSFERS/S', 'FRAMES', 'RAFT MESSAGES', 'DISK SYNCS', 'ORACLE REQUESTS/S']];
  for (const nodes of sizes) {
    if (signal.aborted) break;
    progress(`simulating ${pluralize(nodes, 'node')}`);
    const cost = await measureKvCost({ seed, nodes, timestamps });
    if (json) out(JSON.stringify(cost));
    const perTransaction = [cost.frames, cost.raftMessages, cost.syncs].map((value) => value.toFixed(2));
    rows.push(
      [nodes, cost.ranges, cost.perSecond.toFixed(0), ...perTransaction, cost.oracleRequestsPerSecond.toFixed(0)].map(
        String,
      ),
    );
  }
  progress('');
  if (!json) out(`${columns(rows)}\nFrames, Raft messages and disk syncs are per transfer, over all nodes.`);
  return 0;
}

export function add(totals: Map<string, number>, counts: Iterable<readonly [string, number]>): void {
  for (const [name, count] of counts) totals.set(name, (totals.get(name) ?? 0) + count);
}

export function listOf(counts: ReadonlyMap<string, number>): string {
  return (
    [...counts]
      .sort(([, a], [, b]) => b - a)
      .map(([name, count]) => `${name} ${count}`)
      .join(', ') || 'none'
  );
}

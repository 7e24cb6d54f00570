/** `npm run bench -- patterns [--only a,b] [--short]`: compares each pattern with popular npm packages. */
import { GROUPS, type Group } from './groups.ts';
import { linesOf, spreadOf, tableOf, times } from './report.ts';
import type { Effort, RowResult } from './row.ts';
import { runChild } from './spawn.ts';

export interface PatternsBenchOptions {
  readonly effort: Effort;
  /** The names of the groups to run. Empty means all groups. */
  readonly only: readonly string[];
  /** The available groups. Default: `GROUPS`. */
  readonly groups?: readonly Group[];
}

/** Runs the benchmark. Returns exit status 2 for an unknown group, otherwise 0, even if rows miss their target. */
export async function benchPatterns(
  { effort, only, groups = GROUPS }: PatternsBenchOptions,
  print: (text: string) => void,
): Promise<number> {
  const unknown = only.filter((name) => !groups.some((group) => group.name === name));
  if (unknown.length > 0) {
    print(
      `bench patterns: unknown group ${unknown.join(', ')}; choose from ${groups.map(({ name }) => name).join(', ')}`,
    );
    return 2;
  }
  print(`Node.js ${process.version}. CPU time per operation, median of ${effort.rounds} rounds.`);
  const all: RowResult[] = [];
  for (const { name, title } of groups) {
    if (only.length > 0 && !only.includes(name)) continue;
    const rows = (await runChild({ group: name, effort })) as RowResult[];
    all.push(...rows);
    print(`\n### ${title} (\`--only ${name}\`)\n\n${tableOf(rows)}`);
  }
  const { below, above } = spreadOf(all);
  print(
    `\nFor half of the implementations, all rounds lie within -${percent(below)} and +${percent(above)} of the median.`,
  );
  const lines = all.flatMap(linesOf);
  const missed = lines.filter(({ isReached }) => !isReached);
  print(`\n${lines.length - missed.length} of ${lines.length} comparisons reach their target.`);
  for (const { label, peer, ratio, target } of missed)
    print(`below ${target}×: ${label}, compared with ${peer}: ${times(ratio)}`);
  return 0;
}

const percent = (share: number): string => `${Math.round(100 * share)} %`;

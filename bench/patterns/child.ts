/**
 * Runs one group of rows in a separate process, so that garbage, optimised code and type feedback from other groups
 * cannot affect it. Each memory measurement gets a further process.
 *
 * Started by `spawn.ts` as `node --expose-gc child.js '{"group":…}'`. The last line of output is the result as JSON.
 */
import { GROUPS, IN_PROCESS_GROUPS } from './groups.ts';
import { measure } from './measure.ts';
import { memoryOf } from './memory.ts';
import { type Result, type Row, type RowResult, type Rows, TARGET } from './row.ts';
import { runChild } from './spawn.ts';
import type { Task } from './task.ts';

const task = JSON.parse(process.argv[2]!) as Task;
const rows = await [...GROUPS, ...IN_PROCESS_GROUPS].find(({ name }) => name === task.group)!.load();
const answer = task.memory === undefined ? await all(rows) : await oneSide(rows, task.memory);
process.stdout.write(`${JSON.stringify(answer)}\n`, () => process.exit());

async function all(rows: Rows): Promise<RowResult[]> {
  const results: RowResult[] = [];
  for (const [at, make] of rows.entries()) {
    const row = await make();
    const { label, measures, target = TARGET } = row;
    results.push({ label, measures, target, results: await resultsOf(row, at) });
  }
  return results;
}

async function resultsOf(row: Row, at: number): Promise<Result[]> {
  if (row.measures === 'time') return measure(row, task.effort);
  const results: Result[] = [];
  for (const [side, { name, kind }] of row.sides.entries()) {
    const bytes =
      row.measures === 'bytes'
        ? await row.sides[side]!.bytes()
        : ((await runChild({ ...task, memory: { row: at, side } })) as number);
    results.push({ name, ...(kind && { kind }), samples: [bytes] });
  }
  return results;
}

async function oneSide(rows: Rows, { row: at, side }: { row: number; side: number }): Promise<number> {
  const row = await rows[at]!();
  if (row.measures !== 'memory') throw new TypeError(`row ${at} of ${task.group} does not measure memory`);
  return memoryOf(row.sides[side]!);
}

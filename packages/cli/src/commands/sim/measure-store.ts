/**
 * `quorate sim store --measure`: measures each quorum setting, and prints the results next to the theoretical
 * predictions.
 */
import { writeFile } from 'node:fs/promises';
import {
  describeFault,
  formatQuorumSetting,
  type MeasuredFault,
  MeasureRun,
  predictStaleness,
  type QuorumSetting,
} from '@quorate/scenarios/store';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { columns } from '../support/columns.ts';
import { pluralize } from '../support/pluralize.ts';
import { cellsOf, HEADS, jsonOf, type MeasuredSetting } from './measure-cells.ts';
import { drawMeasured } from './measure-picture.ts';

export interface MeasureAsked {
  readonly settings: readonly QuorumSetting[];
  readonly faults: readonly MeasuredFault[];
  readonly seed: string;
  readonly nodes: number;
  readonly seconds: number;
  /** Mean network latency. */
  readonly latencyMs: number;
  readonly json: boolean;
  /** File to write the chart to. */
  readonly svg?: string | undefined;
}

interface Output {
  out(line: string): void;
  /** Shows a status line on a terminal, replacing the previous one. */
  progress(line: string): void;
}

const INTERRUPTED = 130;
const LEGEND = `N is the number of replicas, R the read quorum and W the write quorum.
MS         median / 99th percentile latency
OK         requests that succeeded, across all processes
STALE      reads that missed a write acknowledged just before, or 10 ms before
PBS        staleness predicted by probabilistically bounded staleness, which ignores unreachable processes
CONVERGED  time from the end of the fault and the last write until all replicas agreed`;

/** Resolves with the exit status, which is 130 if the run was interrupted. */
export async function measureStore(asked: MeasureAsked, output: Output, signal: AbortSignal): Promise<number> {
  const { settings, faults, nodes, seconds, latencyMs, json, seed, svg } = asked;
  const count = settings.length * faults.length;
  const heading = `${pluralize(nodes, 'process', 'processes')}, ${latencyMs} ms mean latency, ${seconds} s per line, seed ${seed}`;
  const out = json ? () => {} : output.out;
  const all: MeasuredSetting[] = [];
  const draw = async (): Promise<void> => {
    if (svg !== undefined) await write(svg, drawMeasured(all, nodes, heading));
  };
  // Write the file now, so that an unwritable path is reported before the slow part.
  await draw();
  out(heading);
  for (const fault of faults) {
    const rows: MeasuredSetting[] = [];
    for (const setting of settings) {
      const what = `${all.length + 1} of ${count}: ${formatQuorumSetting(setting)}, ${fault}`;
      const row = await measure(asked, setting, fault, async (second) => {
        output.progress(`${what}, ${second} of ${seconds} s`);
        // Yield to the event loop, so that signals are handled.
        await new Promise((resolve) => setImmediate(resolve));
        return !signal.aborted;
      });
      if (row === undefined) break;
      rows.push(row);
      all.push(row);
      if (json) output.out(JSON.stringify(jsonOf(row)));
    }
    output.progress('');
    await draw();
    if (rows.length > 0)
      out(`\n${fault}: ${describeFault(fault, nodes)}\n${columns([HEADS, ...rows.map(cellsOf)]).trimEnd()}`);
    if (signal.aborted) break;
  }
  out(all.length < count ? `\nstopped after ${all.length} of ${pluralize(count, 'line')}` : `\n${LEGEND}`);
  return all.length < count ? INTERRUPTED : 0;
}

/**
 * Runs one measurement. Calls `shouldContinue` after each simulated second, and returns undefined if it resolves with
 * false.
 */
async function measure(
  { seed, nodes, seconds, latencyMs }: MeasureAsked,
  setting: QuorumSetting,
  fault: MeasuredFault,
  shouldContinue: (second: number) => Promise<boolean>,
): Promise<MeasuredSetting | undefined> {
  const delay = { minMs: latencyMs / 2, meanMs: latencyMs / 2 };
  const options = { ...setting, fault, seed, nodes, seconds, delay };
  const measured = await new MeasureRun(options).run(shouldContinue);
  return measured && { setting, fault, measured, predicted: predictStaleness(options) };
}

async function write(file: string, picture: string): Promise<void> {
  await writeFile(file, picture).catch((cause: Error) => {
    throw new SettingsError(`--svg: ${file} could not be written: ${cause.message}`, { cause });
  });
}

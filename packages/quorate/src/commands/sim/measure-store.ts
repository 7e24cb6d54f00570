/** `quorate sim store --measure`: what each choice of N, R and W costs and gives, as a table and a picture, beside what theory predicts. */
import { writeFile } from 'node:fs/promises';
import {
  describeFault,
  formatQuorumSetting,
  type MeasuredFault,
  MeasureRun,
  predictStaleness,
  type QuorumSetting,
} from '@quorate/scenarios/store';
import { SettingsError } from '../../config/settings-error.ts';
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
  /** How long a message takes on average. */
  readonly latencyMs: number;
  readonly json: boolean;
  /** A file for the picture. */
  readonly svg?: string | undefined;
}

interface Output {
  out(line: string): void;
  /** Overwritten by the next: for terminals. */
  progress(line: string): void;
}

const INTERRUPTED = 130;
const LEGEND = `N processes keep each key, R answer a read, W have a write before it is acknowledged.
MS         half of the calls took no longer / 99 of 100 did not
OK         calls that succeeded, whoever made them
STALE      reads that did not see a write which had just been acknowledged, or 10 ms ago
PBS        the same as theory has it, which knows no processes that are away
CONVERGED  after the fault and the last write, until all copies were the same`;

/** The exit status: 130 when it was stopped. */
export async function measureStore(asked: MeasureAsked, output: Output, signal: AbortSignal): Promise<number> {
  const { settings, faults, nodes, seconds, latencyMs, json, seed, svg } = asked;
  const count = settings.length * faults.length;
  const heading = `${pluralize(nodes, 'process', 'processes')}, ${latencyMs} ms a message, ${seconds} s a line, seed ${seed}`;
  const out = json ? () => {} : output.out;
  const all: MeasuredSetting[] = [];
  const draw = async (): Promise<void> => {
    if (svg !== undefined) await write(svg, drawMeasured(all, nodes, heading));
  };
  // Whether it can be written is told before the work, not after it.
  await draw();
  out(heading);
  for (const fault of faults) {
    const rows: MeasuredSetting[] = [];
    for (const setting of settings) {
      const what = `${all.length + 1} of ${count}: ${formatQuorumSetting(setting)}, ${fault}`;
      const row = await measure(asked, setting, fault, async (second) => {
        output.progress(`${what}, ${second} of ${seconds} s`);
        // Signals are only heard between two turns of the event loop.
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

/** Undefined when `goOn` says no, which is asked after each second of simulated time. */
async function measure(
  { seed, nodes, seconds, latencyMs }: MeasureAsked,
  setting: QuorumSetting,
  fault: MeasuredFault,
  goOn: (second: number) => Promise<boolean>,
): Promise<MeasuredSetting | undefined> {
  const delay = { minMs: latencyMs / 2, meanMs: latencyMs / 2 };
  const options = { ...setting, fault, seed, nodes, seconds, delay };
  const measured = await new MeasureRun(options).run(goOn);
  return measured && { setting, fault, measured, predicted: predictStaleness(options) };
}

async function write(file: string, picture: string): Promise<void> {
  await writeFile(file, picture).catch((cause: Error) => {
    throw new SettingsError(`--svg: ${file} could not be written: ${cause.message}`, { cause });
  });
}

import type { Act } from '../../data/run/acts.ts';
import { DataRun } from '../../data/run/data-run.ts';
import type { Result } from '../experiment.ts';
import { type DataExperiment, SEED } from './data-experiment.ts';

/** Runs one option of a data experiment without a browser, and returns the result that the page would show. */
export async function measuredData(experiment: DataExperiment, option: number): Promise<Result> {
  const { nodes, copies, beginsMs, endsMs } = experiment;
  const acts: Act[] = [];
  const run = new DataRun({ seed: SEED, nodes, copies, acts });
  const before = (await run.advanceTo(beginsMs)).frames.at(-1)!;
  acts.push(...experiment.options[option]!.act(before));
  const { frames } = await run.advanceTo(endsMs);
  return experiment.read([before, ...frames]);
}

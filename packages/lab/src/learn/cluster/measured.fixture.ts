import { CoreRun } from '@quorate/scenarios/core';
import { seedOptionsOf } from '../../link/seed-options.ts';
import { Recording } from '../../record/recording.ts';
import type { Result } from '../experiment.ts';
import { actsOf, type ClusterExperiment, linkOf, rolesOf } from './cluster-experiment.ts';

/** Runs one option of a cluster experiment without a browser, and returns the result that the page would show. */
export async function measured(experiment: ClusterExperiment, option: number): Promise<Result> {
  const { nodes, beginsMs, endsMs } = experiment;
  const names = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
  const recording = new Recording();
  const run = new CoreRun({
    ...seedOptionsOf(linkOf(experiment)),
    onObservation: (observation) => recording.add([observation], []),
  });
  await run.advanceTo(beginsMs);
  const roles = rolesOf(experiment, recording, names);
  for (const act of actsOf(experiment, option, roles)) run.intervene(act);
  await run.advanceTo(endsMs);
  return experiment.read({ recording, roles, names, beginsMs, endsMs });
}

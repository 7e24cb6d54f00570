/** Checks the programs of some seeds, and describes a disagreement so that it can be reproduced. */
import { Deployment, type Write } from './deployment.fixture.ts';
import { generate } from './generate.fixture.ts';
import { judge } from './model.fixture.ts';
import type { ModelRun } from './model-run.fixture.ts';
import type { ObservedRun } from './observation.fixture.ts';
import { observe } from './observe.fixture.ts';
import { print } from './print.fixture.ts';
import type { Program } from './program.fixture.ts';
import { reduce } from './reduce.fixture.ts';
import { WAYS, type WayName } from './ways.fixture.ts';

const TEST_FILE = 'packages/engines/src/features/workflow/generated/programs.test.ts';

export interface Trial {
  readonly deployment: Deployment;
  readonly runs: readonly ObservedRun[];
  readonly models: readonly ModelRun[];
  /** Undefined if the engine agrees with the model. */
  readonly disagreement: string | undefined;
}

/** @param seed Decides the faults. */
export async function runTrial(program: Program, seed: number, way: WayName): Promise<Trial> {
  const deployment = new Deployment(program, seed);
  let runs: ObservedRun[] = [];
  // Stacks are slow to capture. They are also stored, so a trial would depend on the paths of the files.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    WAYS[way].begin(deployment);
    const lives = await observe(deployment, program);
    runs = lives.flatMap((life) => [...life.runs.values()]);
    const models = lives.flatMap((life) => judge(program, life, WAYS[way]));
    return { deployment, runs, models, disagreement: undefined };
  } catch (error) {
    return { deployment, runs, models: [], disagreement: (error as Error).message };
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

export interface Finding {
  readonly seed: number;
  readonly way: WayName;
  readonly disagreement: string;
}

/** Returns the first disagreement. `onTrial` is called for each trial that agrees. */
export async function findDisagreement(
  seeds: readonly number[],
  ways: readonly WayName[],
  onTrial?: (trial: Trial) => void,
): Promise<Finding | undefined> {
  for (const seed of seeds) {
    const program = generate(seed);
    for (const way of ways) {
      const trial = await runTrial(program, seed, way);
      if (trial.disagreement !== undefined) return { seed, way, disagreement: trial.disagreement };
      onTrial?.(trial);
    }
  }
  return undefined;
}

export const seedsFrom = (first: number, count: number): number[] =>
  Array.from({ length: count }, (_, index) => first + index);

function showWrite({ method, parameters, worker }: Write): string {
  const text = JSON.stringify(parameters[1], (key, value) => {
    if (key === 'record' || key === 'data') return value && JSON.parse(value);
    return ['claimId', 'stack', 'lastRead', 'signals', 'nonce', 'token', 'ttlMs', 'jobId'].includes(key)
      ? undefined
      : value;
  });
  return `${worker ? `worker ${worker.number}` : 'client'} ${method} ${text.replaceAll('"', '')}`;
}

/** The text of a disagreement without its particulars. */
const kindOf = (disagreement: string | undefined): string | undefined =>
  disagreement?.replace(/^.* lines: |"[^"]*"|\[.*?\]|\S*\d\S*/g, '');

/** Reduces the program, and lists in the order of time what its functions, its steps and the store have seen. */
export async function report({ seed, way, disagreement }: Finding): Promise<string> {
  const program = generate(seed);
  const failsAlike = async (each: Program): Promise<boolean> =>
    kindOf((await runTrial(each, seed, way)).disagreement) === kindOf(disagreement);
  const reduced = await reduce(program, failsAlike);
  const trial = await runTrial(reduced, seed, way);
  const lines = trial.deployment.events.map(({ atMs, event }) => ({
    atMs,
    text: typeof event === 'string' ? event : showWrite(event),
  }));
  for (const { id, log, trace } of trial.runs) {
    lines.push(...trace.map(({ atMs, text }) => ({ atMs, text: `${id}: ${text}` })));
    for (const { token, attempt, startMs, endMs, ending } of [...log.executions.values()].flat())
      lines.push({ atMs: startMs, text: `${id}: ${token} is attempt ${attempt}, and ${ending} at ${endMs} ms` });
  }
  return [
    `Seed ${seed}, ${way}: ${disagreement}`,
    `To reproduce: QUORATE_SEED=${seed} npx vitest run ${TEST_FILE} -t ${way}`,
    print(program),
    `Reduced: ${trial.disagreement}`,
    print(reduced),
    lines
      .sort((a, b) => a.atMs - b.atMs)
      .map(({ atMs, text }) => `${String(atMs).padStart(6)} ${text}`)
      .join('\n'),
  ].join('\n\n');
}

/** `quorate sim core`: runs many seeds, and reports violations with a command to reproduce them. */
import { readFile, writeFile } from 'node:fs/promises';
import { decodeText } from '@quorate/env/node';
import {
  aimedShape,
  describeShape,
  drawShape,
  type LaidOut,
  profileOf,
  readScenario,
  runSeed,
  type SeedOptions,
  type SeedResult,
  Tally,
} from '@quorate/scenarios/core';
import {
  describeProfile,
  type Fault,
  type FaultFamily,
  formatFaults,
  minimise,
  parseFaults,
} from '@quorate/sim/nemesis';
import { formatSeed, parseSeed } from '@quorate/sim/random';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { parseJsonFile } from '../../config/json-file.ts';
import { labCommandFor } from './replay-command.ts';
import { type Ran, runHere, runSeeds } from './seed-pool.ts';

interface SimulateOptions {
  readonly seeds: number;
  readonly seed: string;
  readonly nodes: number;
  readonly families: readonly FaultFamily[];
  /** The original value of `--faults`, used in the command that reproduces a run. */
  readonly faults: string;
  readonly seconds: number;
  /** Number of users. 0 disables authentication. */
  readonly users: number;
  /** Number of worker processes. */
  readonly jobs: number;
  readonly json: boolean;
  /** File that receives every event, message, log line and request of the last seed. */
  readonly trace?: string | undefined;
  /** Scenario file. Its settings override both the options above and the values generated from the seed. */
  readonly scenario?: string | undefined;
  /** File of faults, one JSON object per line, to inject instead of those generated from the seed. */
  readonly replay?: string | undefined;
  /** Whether to shrink a failing run to a short list of faults. */
  readonly minimise: boolean;
  /** Whether to stop at the first violation. */
  readonly bail: boolean;
}

interface SimulateOutput {
  out(line: string): void;
  /** Shows a status line on a terminal, replacing the previous one. */
  progress(line: string): void;
}

const SEEDS_LIMIT = 1n << 64n;
const MINIMISE_BUDGET = 200;

/** Returns the nth seed after `first`. Seeds are consecutive, so each run can be reproduced on its own. */
function seedAt(first: string, nth: number): string {
  const { high, low } = parseSeed(first);
  const value = ((BigInt(high) << 32n) | BigInt(low)) + BigInt(nth);
  return formatSeed(parseSeed(value % SEEDS_LIMIT));
}

/** Parses a seed, or takes the first 64 bits of a commit hash. */
export function readSeed(text: string): string {
  const hash = /^[0-9a-f]{40}$/i.test(text) ? `0x${text.slice(0, 16)}` : text;
  return formatSeed(parseSeed(hash));
}

/**
 * Resolves with the exit status, which is 1 if there were violations. Stops after the current seed when `signal`
 * aborts.
 */
export async function simulate(options: SimulateOptions, output: SimulateOutput, signal: AbortSignal): Promise<number> {
  const tally = new Tally();
  const results: SeedResult[] = [];
  const started = performance.now();
  for await (const { run, result, cpuMs } of allRuns(options, await readFiles(options))) {
    tally.add(result, cpuMs);
    if (options.json) results.push(result);
    if (result.violations.length > 0) await tell(result, run, options, output);
    output.progress(`${tally.seeds} of ${options.seeds} seeds, ${tally.violations} violations`);
    if (signal.aborted || (options.bail && tally.violations > 0)) break;
    // Yield to the event loop, so that signals are handled.
    await new Promise((resolve) => setImmediate(resolve));
  }
  output.progress('');
  const wallMs = performance.now() - started;
  if (options.json) output.out(JSON.stringify(jsonOf(tally, results, wallMs), undefined, 1));
  else {
    if (signal.aborted) output.out(`stopped after ${tally.seeds} of ${options.seeds} seeds`);
    for (const line of tally.lines(wallMs)) output.out(line);
  }
  return tally.violations > 0 ? 1 : 0;
}

/** Reads the scenario and replay files. Throws `SettingsError` if one is unreadable or invalid. */
async function readFiles({ scenario, replay, users }: SimulateOptions): Promise<LaidOut> {
  const laidOut = withUsers(scenario === undefined ? {} : await understand(scenario, parseScenario), users);
  return replay === undefined ? laidOut : { ...laidOut, faults: await understand(replay, parseFaults) };
}

/** Applies `--users`, unless the scenario file sets the number of users. */
function withUsers(laidOut: LaidOut, users: number): LaidOut {
  if (users === 0) return laidOut;
  const { scenario } = laidOut;
  return { ...laidOut, scenario: { ...scenario, shape: { users, ...scenario?.shape } } };
}

const parseScenario = (text: string) => readScenario(parseJsonFile(text).value);

async function understand<T>(file: string, parse: (text: string) => T): Promise<T> {
  try {
    return parse(decodeText(await readFile(file)));
  } catch (cause) {
    throw new SettingsError(`${file}: ${(cause as Error).message}`, { cause });
  }
}

/** Yields the results in seed order. */
function allRuns(options: SimulateOptions, laidOut: LaidOut): AsyncIterable<Ran> {
  const { nodes, families, seconds, seeds, seed, trace } = options;
  const runs = function* (): Generator<SeedOptions> {
    for (let nth = 0; nth < seeds; nth++) yield { nodes, families, seconds, ...laidOut, seed: seedAt(seed, nth) };
  };
  return trace === undefined ? runSeeds(runs(), Math.min(options.jobs, seeds)) : allTraced(runs(), trace);
}

async function* allTraced(runs: Iterable<SeedOptions>, file: string): AsyncGenerator<Ran> {
  for (const run of runs) {
    const lines: string[] = [];
    const ran = await runHere({ ...run, onTrace: (line) => void lines.push(line) });
    await writeFile(file, `${lines.join('\n')}\n`).catch((cause: Error) => {
      throw new SettingsError(`--trace: ${file} could not be written: ${cause.message}`, { cause });
    });
    yield { ...ran, run };
  }
}

async function tell(
  result: SeedResult,
  run: SeedOptions,
  options: SimulateOptions,
  output: SimulateOutput,
): Promise<void> {
  if (options.json) return;
  output.progress('');
  output.out(`--- seed ${result.seed}: ${result.violations.length} violations`);
  for (const { check, what, timeMs } of result.violations)
    output.out(`  ${check}, at ${timeMs.toFixed(3)} ms: ${what}`);
  for (const line of describeProfile(profileOf(run)).split('\n')) output.out(`  ${line}`);
  const shape = aimedShape(drawShape(run.seed, run.nodes), run.scenario ?? {});
  for (const line of describeShape(shape).split('\n')) output.out(`  ${line}`);
  output.out(`  to reproduce: ${replayCommand(result.seed, options)}`);
  const see = labCommandFor(run);
  if (see !== undefined) output.out(`  to view: ${see}`);
  if (options.minimise) await shorten(result, run, options, output);
}

function replayCommand(seed: string, options: SimulateOptions): string {
  const { nodes, faults, seconds, users, scenario, replay } = options;
  const asked =
    scenario === undefined ? `--nodes ${nodes} --faults ${faults} --seconds ${seconds}` : `--scenario ${scenario}`;
  const named = users === 0 ? '' : ` --users ${users}`;
  return `quorate sim core --seeds 1 --seed ${seed} ${asked}${named}${replay === undefined ? '' : ` --replay ${replay}`}`;
}

/** Finds a shorter list of faults that violates the same check, and saves it for `--replay`. */
async function shorten(
  result: SeedResult,
  run: SeedOptions,
  options: SimulateOptions,
  output: SimulateOutput,
): Promise<void> {
  const wanted = result.violations[0]?.check;
  const fails = async (faults: readonly Fault[]): Promise<boolean> =>
    (await runSeed({ ...run, faults })).violations.some(({ check }) => check === wanted);
  const short = await minimise(result.faults, fails, { budget: MINIMISE_BUDGET });
  const file = `faults-${result.seed}.jsonl`;
  await writeFile(file, formatFaults(short));
  const again = replayCommand(result.seed, { ...options, replay: file });
  output.out(`  with ${short.length} of ${result.faults.length} faults: ${again}`);
  const without = result.faults.flatMap((fault, place) => (short.includes(fault) ? [] : [place]));
  const see = labCommandFor(run, without);
  if (see !== undefined) output.out(`  to view: ${see}`);
}

function jsonOf(tally: Tally, results: readonly SeedResult[], wallMs: number): unknown {
  return {
    seeds: tally.seeds,
    simulatedMs: tally.simulatedMs,
    wallMs: Math.round(wallMs),
    cpuMs: Math.round(tally.cpuMs),
    events: tally.events,
    violations: tally.violations,
    injected: Object.fromEntries(tally.injected),
    marks: Object.fromEntries(tally.marks),
    operations: Object.fromEntries(tally.operations),
    runs: results.map(({ seed, digest, events, simulatedMs, entries, violations }) => ({
      seed,
      digest,
      events,
      simulatedMs,
      entries,
      violations,
    })),
  };
}

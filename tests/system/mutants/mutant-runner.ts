/** Runs simulations of the built code in child processes, applying one mutation as the module is loaded. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Mutant, Plan } from '@quorate/scenarios/mutants';

/** The repository root, whether this file runs from source or from the build output. */
const ROOT = rootAbove(fileURLToPath(import.meta.url));
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
/** Last-resort timeout for a hanging child process. The tests have their own, shorter timeouts. */
const TRIAL_MS_MAX = 600_000;

/** A module URL and the source text to load in its place. */
export interface Change {
  readonly url: string;
  readonly source: string;
}

export interface Finding {
  readonly seed: string;
  /** The digest of the run in which the violation was found. */
  readonly digest: string;
  readonly check: string;
  readonly what: string;
  readonly timeMs: number;
}

export interface Trial {
  readonly seeds: number;
  readonly findings: readonly Finding[];
}

const HOOKS = `
let change;
export function initialize(data) {
  change = data;
}
export function load(url, context, next) {
  return url === change.url ? { format: 'module', source: change.source, shortCircuit: true } : next(url, context);
}
`;

const PRELUDE = `
import { readFileSync, writeFileSync } from 'node:fs';
import { register } from 'node:module';
const { change, hooks, input } = JSON.parse(readFileSync(0, 'utf8'));
if (change !== undefined) register('data:text/javascript,' + encodeURIComponent(hooks), { data: change });
`;

const PROGRAM = `
const { plans, trace } = input;
const { runSeed } = await import('@quorate/scenarios/core');
const runs = [];
for (const plan of plans) {
  const lines = [];
  const onTrace = trace === undefined ? undefined : (line) => void lines.push(line);
  const { seed, digest, violations } = await runSeed({ ...plan, onTrace });
  runs.push({ seed, digest, violations });
  if (trace !== undefined) writeFileSync(trace, lines.join('\\n') + '\\n');
  if (violations.length > 0) break;
}
console.log(JSON.stringify({ runs }));
`;

/** Builds the mutated module. Throws unless `find` matches exactly once. */
export function changeOf({ name, file, find, replace }: Pick<Mutant, 'name' | 'file' | 'find' | 'replace'>): Change {
  const path = join(ROOT, 'packages', file);
  if (!existsSync(path)) throw new Error(`${path} does not exist: run npm run build`);
  const parts = readFileSync(path, 'utf8').split(find);
  if (parts.length !== 2) {
    throw new Error(`mutant ${name}: expected exactly one match in ${file} for ${find}, found ${parts.length - 1}`);
  }
  return { url: pathToFileURL(path).href, source: parts.join(replace) };
}

/** Runs the plans in order until one finds a violation. The trace of the last run is written to the file `trace`. */
export async function simulate(change: Change | undefined, plans: readonly Plan[], trace?: string): Promise<Trial> {
  const { runs } = (await runChanged(change, PROGRAM, { plans, trace })) as {
    runs: { seed: string; digest: string; violations: Finding[] }[];
  };
  const findings = runs.flatMap(({ seed, digest, violations }) =>
    violations.map((violation) => ({ ...violation, seed, digest })),
  );
  return { seeds: runs.length, findings };
}

function rootAbove(path: string): string {
  return existsSync(join(path, 'vitest.config.ts')) ? path : rootAbove(dirname(path));
}

/**
 * Runs `program` as a module in a child process, in the tests folder and with the change applied. The program receives
 * `input` as a variable and must print one line of JSON.
 */
export async function runChanged(change: Change | undefined, program: string, input: unknown): Promise<unknown> {
  return JSON.parse(await run(PRELUDE + program, JSON.stringify({ change, hooks: HOOKS, input })));
}

function run(program: string, input: string): Promise<string> {
  return new Promise((resolve, reject) => {
    // These processes are too short-lived for inlining to pay off. Disabling it saves a fifth of the time.
    const typed = ['--no-turbo-inlining', '--input-type=module', '--eval', program];
    const options = { cwd: join(ROOT, 'tests'), maxBuffer: OUTPUT_BYTES_MAX, timeout: TRIAL_MS_MAX };
    const child = execFile(process.execPath, typed, options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`the simulation failed: ${stderr || error.message}`));
    });
    child.stdin!.end(input);
  });
}

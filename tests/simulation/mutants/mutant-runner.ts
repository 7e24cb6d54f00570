/** Runs simulations in child processes, applying one mutation as the module is loaded. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { applyMutation, type Mutation, type Plan, partsOf } from '@quorate/scenarios/mutants';

const ROOT = join(import.meta.dirname, '../../..');
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
/** Last-resort timeout for a hanging child process. The tests have their own, shorter timeouts. */
const TRIAL_MS_MAX = 600_000;

/** The source text to load in place of each changed module, by its URL. */
export type Change = Readonly<Record<string, string>>;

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

const PRELUDE = `
import { readFileSync, writeFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
const { change, input } = JSON.parse(readFileSync(0, 'utf8'));
registerHooks({
  load: (url, context, next) =>
    change?.[url] ? { format: 'module-typescript', source: change[url], shortCircuit: true } : next(url, context),
});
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

/** Builds the mutated modules. Throws unless each `find` text matches exactly once. */
export function changeOf(mutation: Mutation): Change {
  const modules = partsOf(mutation).map((part) => {
    const path = join(ROOT, 'packages', part.file);
    return [pathToFileURL(path).href, applyMutation(readFileSync(path, 'utf8'), part)];
  });
  return Object.fromEntries(modules);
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

/**
 * Runs `program` as a module in a child process, in the tests folder and with the change applied. The program receives
 * `input` as a variable and must print one line of JSON.
 */
export async function runChanged(change: Change | undefined, program: string, input: unknown): Promise<unknown> {
  return JSON.parse(await run(PRELUDE + program, JSON.stringify({ change, input })));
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

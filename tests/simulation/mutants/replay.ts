/**
 * Runs the simulation with one deliberate bug: `npm run -s mutant vote-twice -- --trace run.log`. Exits with 0 if the
 * bug is detected, 1 if it is not, and 2 on a usage error.
 */
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { formatScenario } from '@quorate/scenarios/core';
import { mutants } from '@quorate/scenarios/mutants';
import { changeOf, type Finding, simulate } from './mutant-runner.ts';

const USAGE = `usage: npm run -s mutant NAME -- [--seed N] [--seeds N] [--trace FILE] [--scenario FILE] [--sound]
  --seed N         the first seed (default: the mutant's recorded seed)
  --seeds N        the maximum number of consecutive seeds to try (default: 10)
  --trace FILE     write every event, log line and call of the last run (paths are relative to the repository)
  --scenario FILE  write the last run's settings and faults, for quorate sim core --scenario FILE
  --sound          run without the bug
mutants: ${mutants.map(({ name }) => name).join(', ')}`;

const FOUND = 0;
const NOT_FOUND = 1;
const USAGE_ERROR = 2;

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      seed: { type: 'string' },
      seeds: { type: 'string', default: '10' },
      trace: { type: 'string' },
      scenario: { type: 'string' },
      sound: { type: 'boolean', default: false },
    },
  });
  const mutant = mutants.find(({ name }) => name === positionals[0]);
  const first = Number(values.seed ?? mutant?.seed);
  if (mutant === undefined || !Number.isSafeInteger(first))
    throw new RangeError('unknown mutant, or no valid seed for it');
  const plans = Array.from({ length: Number(values.seeds) }, (_, nth) => mutant.plan(String(first + nth)));
  const change = values.sound ? undefined : changeOf(mutant);
  const { seeds, findings } = await simulate(
    change,
    plans,
    values.trace === undefined ? undefined : resolve(values.trace),
  );
  console.log(`${mutant.name}${values.sound ? ', left out' : ''}: ${mutant.story}`);
  for (const finding of findings) console.log(shown(finding));
  console.log(`${seeds} seeds starting at ${first}, ${findings.length} violations`);
  const last = plans[seeds - 1]!;
  console.log(`to reproduce: npm run -s mutant ${mutant.name} -- --seeds 1 --seed ${last.seed}`);
  if (values.scenario !== undefined) {
    writeFileSync(values.scenario, formatScenario(last));
    console.log(`without the bug: quorate sim core --seeds 1 --seed ${last.seed} --scenario ${values.scenario}`);
  }
  return findings.length > 0 ? FOUND : NOT_FOUND;
}

function shown({ seed, check, timeMs, what }: Finding): string {
  return `seed ${seed}, ${check}, at ${timeMs.toFixed(3)} ms: ${what}`;
}

main().then(
  (status) => {
    process.exitCode = status;
  },
  (error: Error) => {
    console.error(`${error.message}\n${USAGE}`);
    process.exitCode = USAGE_ERROR;
  },
);

/**
 * Entry point of `npm run mutation`. Exits with status 1 if a family with a file in `accepted/` has an unlisted
 * survivor, or lists a mutant that no longer survives.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { openRepo } from '../../check/repo.js';
import { acceptedFile, acceptedOf } from './accepted.js';
import { familiesOf } from './family.js';
import { Results } from './results.js';
import { runFamily } from './run-family.js';
import { scoreOf, tableOf } from './table.js';

/** @import { Tried } from './run-family.js' */
/** @import { Mutant } from './types.ts' */

const OUT = fileURLToPath(new URL('./out/', import.meta.url));
const TABLE = new URL('../../../bench/tables/mutation.md', import.meta.url);
const print = (/** @type {string} */ text) => void process.stdout.write(`${text}\n`);

const HELP = `npm run mutation -- [options]

Runs mutation tests on packages/patterns, and lists the survivors in tools/test/mutation/out/survivors.json.
Results are cached, so a run resumes where the last one stopped.

  --family a,b   test only these families
  --held         test only the families that have a file in accepted/
  --file PART    mutate only files whose path contains PART
  --sample N     test a random sample of N mutants per family, chosen by --seed S (default: 1)
  --minutes M    start no new mutant after M minutes
  --workers W    number of worker processes (default: 1)
  --fresh        discard the cached results
  --table        write bench/tables/mutation.md from the cached results, which must cover all mutants or the --sample`;

const { values } = options();

function options() {
  try {
    return readOptions();
  } catch (error) {
    print(`${/** @type {Error} */ (error).message}\n\n${HELP}`);
    process.exit(2);
  }
}

function readOptions() {
  return parseArgs({
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      family: { type: 'string' },
      file: { type: 'string', default: '' },
      sample: { type: 'string' },
      seed: { type: 'string', default: '1' },
      minutes: { type: 'string' },
      workers: { type: 'string', default: '1' },
      fresh: { type: 'boolean', default: false },
      table: { type: 'boolean', default: false },
      held: { type: 'boolean', default: false },
    },
  });
}

if (values.help) {
  print(HELP);
  process.exit(0);
}

const repo = openRepo(fileURLToPath(new URL('../../..', import.meta.url)));
const names = values.family?.split(',');
const families = familiesOf(repo).filter(
  ({ name }) => (names === undefined || names.includes(name)) && (!values.held || repo.has(acceptedFile(name))),
);
if (names !== undefined && families.length < names.length) {
  print(
    `unknown family; choose from ${familiesOf(repo)
      .map(({ name }) => name)
      .join(', ')}`,
  );
  process.exit(2);
}
const endMs = values.table ? 0 : performance.now() + Number(values.minutes ?? 1e6) * 60_000;
const sample = values.sample === undefined ? undefined : { count: Number(values.sample), seed: Number(values.seed) };

/** @type {Tried[]} */
const survivors = [];
const scores = [];
let wrong = 0;
let left = 0;
for (const family of families) {
  const results = new Results(join(OUT, `${family.name.replaceAll('/', '-')}.jsonl`), { isFresh: values.fresh });
  const options = {
    results,
    recordingsFile: join(OUT, `${family.name.replaceAll('/', '-')}.recorded.json`),
    workers: Number(values.workers),
    isWanted: (/** @type {Mutant} */ { path }) => path.includes(values.file),
    isOver: () => performance.now() > endMs,
    print,
  };
  // For the table, prefer complete results and fall back to the sample.
  const whole = values.table ? await runFamily(repo, family, options) : undefined;
  const run = whole?.left === 0 ? whole : await runFamily(repo, family, { ...options, sample });
  left += run.left;
  const alive = run.tried.filter(({ result }) => result.outcome === 'survived' || result.outcome === 'not-covered');
  const unexplained = alive.filter(({ isAccepted }) => !isAccepted);
  survivors.push(...unexplained);
  const isEnforced = acceptedOf(repo, family.name) !== undefined;
  const problems = [
    ...run.wrong,
    ...run.tried
      .filter(({ isAccepted, result }) => isAccepted && (result.outcome === 'killed' || result.outcome === 'ran-on'))
      .map(
        ({ mutant }) =>
          `${mutant.path}:${mutant.line}: ${mutant.original} → ${mutant.mutated}: a test now detects this mutant; remove the entry`,
      ),
  ];
  for (const problem of problems) print(`${acceptedFile(family.name)}: ${problem}`);
  if (isEnforced)
    for (const { mutant } of unexplained)
      print(`${mutant.path}:${mutant.line}: no test detects ${mutant.original} → ${mutant.mutated}`);
  wrong += problems.length + (isEnforced ? unexplained.length : 0);
  scores.push(
    scoreOf(
      family.name,
      run.mutants,
      run.tried.map(({ result, isAccepted }) => ({ outcome: result.outcome, isAccepted })),
    ),
  );
  print(
    `${family.name}: ${run.tried.length} tested, ${alive.length} undetected, ${unexplained.length} of them not accepted${run.left > 0 ? `, ${run.left} left for the next run` : ''}`,
  );
}
mkdirSync(OUT, { recursive: true });
const listed = survivors.map(({ mutant: { path, line, function: name, original, mutated, nth }, result }) => ({
  at: `${path}:${line}`,
  function: name,
  original,
  mutated,
  nth,
  outcome: result.outcome,
}));
writeFileSync(join(OUT, 'survivors.json'), `${JSON.stringify(listed, null, 1)}\n`);
if (values.table && left > 0) print(`the table was not written, because ${left} mutants have not been tested`);
else if (values.table) writeFileSync(TABLE, tableOf(scores));
process.exitCode = wrong === 0 && !(values.table && left > 0) ? 0 : 1;

/**
 * `npm run check:repo` applies the repository's rules. It prints each problem, and exits with status 1 if there are
 * any.
 */
import { fileURLToPath } from 'node:url';
import { openRepo } from './repo.js';
import { asyncCopies } from './rules/async-copies.js';
import { boundaries } from './rules/boundaries.js';
import { catalogue } from './rules/catalogue.js';
import { cycles } from './rules/cycles.js';
import { exportsByName } from './rules/exports.js';
import { families } from './rules/families.js';
import { globals } from './rules/globals.js';
import { layers } from './rules/layers.js';
import { leftovers } from './rules/leftovers.js';
import { links } from './rules/links.js';
import { machinePathsRule } from './rules/machine-paths.js';
import { mutants } from './rules/mutants.js';
import { names } from './rules/names.js';
import { packages } from './rules/packages.js';
import { ports } from './rules/ports.js';
import { sizes } from './rules/sizes.js';
import { syntax } from './rules/syntax.js';

/** @import { Problem } from './types.ts' */

const RULES = [
  syntax,
  asyncCopies,
  boundaries,
  catalogue,
  cycles,
  exportsByName,
  families,
  globals,
  leftovers,
  links,
  mutants,
  names,
  packages,
  machinePathsRule,
  layers,
  ports,
  sizes,
];

const repo = openRepo(process.argv[2] ?? fileURLToPath(new URL('../..', import.meta.url)));
/** @type {(Problem & { readonly rule: string })[]} */
const problems = [];
for (const rule of RULES) {
  problems.push(...rule.check(repo).map((problem) => ({ ...problem, rule: rule.name })));
  // The other rules need files that parse.
  if (rule === syntax && problems.length > 0) break;
}
for (const { path, line, message, rule } of problems) {
  process.stdout.write(`${line === 0 ? path : `${path}:${line}`}: ${message} [${rule}]\n`);
}
process.stdout.write(`${repo.paths.length} files, ${RULES.length} rules, ${problems.length} problems\n`);
process.exitCode = problems.length === 0 ? 0 : 1;

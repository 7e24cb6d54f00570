import { CATALOGUE, rowsOf } from '../../docs/catalogue/rows.js';
import { examplesIn } from '../../docs/readme-examples.js';
import { PUBLISHED_WITH } from '../layout.js';

/** @import { Row } from '../../docs/catalogue/rows.js' */
/** @import { Problem, Repo, Rule } from '../types.ts' */

/** These folders are exempt. `base` holds shared types and no patterns. */
const NOT_FAMILIES = ['base', ...Object.keys(PUBLISHED_WITH)];
/** The root entry point, which exports the in-process functions. */
const ENTRY = 'packages/quorate/src/index.ts';

/**
 * Each pattern family needs a README with a runnable example, an examples folder and rows in the catalogue.
 *
 * @type {Rule}
 */
export const families = {
  name: 'families',
  check(repo) {
    const names = repo.paths.flatMap((path) => /^packages\/patterns\/src\/(.+)\/index\.ts$/.exec(path)?.[1] ?? []);
    const rows = rowsOf(textOf(repo, CATALOGUE));
    return [
      ...names.filter((name) => !NOT_FAMILIES.includes(name)).flatMap((name) => wrongFamily(repo, name, rows)),
      ...rows.flatMap((row) => wrongRow(repo, row)),
    ];
  },
};

/** Checks that every name in a catalogue row is exported. @param {Repo} repo @param {Row} row @returns {Problem[]} */
function wrongRow(repo, { line, family, exports, ready }) {
  const missing = (/** @type {readonly string[]} */ lists, /** @type {readonly string[]} */ names) =>
    names.filter((name) => !lists.some((list) => new RegExp(`\\b${name}(,| \\})`).test(textOf(repo, list))));
  // A family's public names are listed in its entry point, unless that re-exports the whole index.
  const lists = [`packages/quorate/src/by-name/patterns/${family}.ts`, `packages/patterns/src/${family}/index.ts`];
  return [
    ...missing(lists, exports).map((name) => `quorate/patterns/${family} exports no ${name}`),
    ...missing([ENTRY], ready).map((name) => `quorate exports no ${name}`),
  ].map((message) => ({ path: CATALOGUE, line, message }));
}

/** @param {Repo} repo @param {string} name @param {readonly Row[]} rows @returns {Problem[]} */
function wrongFamily(repo, name, rows) {
  const specifier = `quorate/patterns/${name}`;
  // Nested families, such as `consensus/raft` and `consensus/paxos`, share one examples folder.
  const folder = /** @type {string} */ (name.split('/')[0]);
  const readme = `packages/patterns/src/${name}/README.md`;
  /** @type {Problem[]} */
  const problems = [];
  const report = (/** @type {string} */ path, /** @type {string} */ message) =>
    void problems.push({ path, line: 0, message });

  if (!repo.has(readme)) report(readme, `${specifier} has no README that explains its patterns and when to use them`);
  else if (!examplesIn(readme, repo.text(readme)).some(({ code }) => code.includes(`'${specifier}'`))) {
    report(readme, `has no example that is run: a block fenced as "ts run" that imports ${specifier}`);
  }
  if (!rows.some(({ family }) => family === name))
    report(CATALOGUE, `has no row of ${specifier}: | Use case | Pattern: \`Export\` | [${name}] |`);
  if (!repo.hasPath(`examples/${folder}`))
    report(`examples/${folder}`, `is missing: an example of ${specifier} to run`);
  if (!textOf(repo, 'examples/README.md').includes(`(${folder})`))
    report('examples/README.md', `does not name examples/${folder}`);
  return problems;
}

/** @param {Repo} repo @param {string} path */
const textOf = (repo, path) => (repo.has(path) ? repo.text(path) : '');

import { CATALOGUE, rowsOf } from '../../docs/catalogue/rows.js';
import { examplesIn } from '../../docs/readme-examples.js';

/** @import { Row } from '../../docs/catalogue/rows.js' */
/** @import { Problem, Repo, Rule } from '../types.ts' */

/** What every family needs is no family: it has no pattern to choose. */
const GROUND = 'base';
/** What `quorate` itself exports: the ready-made functions. */
const ENTRY = 'docs/api/quorate/index.md';

/** A family of patterns can be found, its README shows at least one thing that runs, and the catalogue names what there is. @type {Rule} */
export const families = {
  name: 'families',
  check(repo) {
    const names = repo.paths.flatMap((path) => /^packages\/patterns\/src\/(.+)\/index\.ts$/.exec(path)?.[1] ?? []);
    const rows = rowsOf(textOf(repo, CATALOGUE));
    return [
      ...names.filter((name) => name !== GROUND).flatMap((name) => wrongFamily(repo, name, rows)),
      ...rows.flatMap((row) => wrongRow(repo, row)),
    ];
  },
};

/** What a row names can be imported. @param {Repo} repo @param {Row} row @returns {Problem[]} */
function wrongRow(repo, { line, family, exports, ready }) {
  const missing = (/** @type {string} */ page, /** @type {readonly string[]} */ names) => {
    const declared = textOf(repo, page);
    return names.filter(
      (name) => !new RegExp(`^(?:class|const|function|interface|type|export \\{) ${name}\\b`, 'm').test(declared),
    );
  };
  return [
    ...missing(`docs/api/patterns/${family}.md`, exports).map(
      (name) => `quorate/patterns/${family} exports no ${name}`,
    ),
    ...missing(ENTRY, ready).map((name) => `quorate exports no ${name}`),
  ].map((message) => ({ path: CATALOGUE, line, message }));
}

/** @param {Repo} repo @param {string} name @param {readonly Row[]} rows @returns {Problem[]} */
function wrongFamily(repo, name, rows) {
  const specifier = `quorate/patterns/${name}`;
  // Those below one folder, as `consensus/raft` and `consensus/paxos`, share a folder of examples.
  const room = /** @type {string} */ (name.split('/')[0]);
  const readme = `packages/patterns/src/${name}/README.md`;
  /** @type {Problem[]} */
  const problems = [];
  const complain = (/** @type {string} */ path, /** @type {string} */ message) =>
    void problems.push({ path, line: 0, message });

  if (!repo.has(readme)) complain(readme, `${specifier} has no README: which problem, which pattern, when not`);
  else if (!examplesIn(readme, repo.text(readme)).some(({ code }) => code.includes(`'${specifier}'`))) {
    complain(readme, `has no example that is run: a block fenced as "ts run" that imports ${specifier}`);
  }
  if (!rows.some(({ family }) => family === name))
    complain(CATALOGUE, `has no row of ${specifier}: | what one wants | \`what to take\` | [${name}] |`);
  if (!repo.hasPath(`examples/${room}`)) complain(`examples/${room}`, `is missing: an example of ${specifier} to run`);
  if (!textOf(repo, 'examples/README.md').includes(`(${room})`))
    complain('examples/README.md', `does not name examples/${room}`);
  return problems;
}

/** @param {Repo} repo @param {string} path */
const textOf = (repo, path) => (repo.has(path) ? repo.text(path) : '');

import { dirname, relative } from 'node:path/posix';
import { CATALOGUE, rowsOf } from './rows.js';
import { commentsOf, usersOf } from './users.js';

/** @import { Repo } from '../../check/types.ts' */
/** @import { Row } from './rows.js' */

/** The note in the doc comment of a kernel that no feature uses, with the production code that solves its problem. */
const REFERENCE = /A reference implementation: no Quorate feature uses it\.(?:[^/]+(packages\/\S+\.ts))?/;
const REFERENCE_CELL = 'Reference';

/**
 * Returns the catalogue's rows with the "Used in" column computed from the imports. Each component links to one file.
 * An existing link is kept while it is valid, so that adding a file does not change the page. The row of a reference
 * implementation says so, and links to the production code that its doc comment names.
 *
 * @param {Repo} repo
 * @param {string} text
 * @returns {Row[]}
 */
export function rowsInUse(repo, text) {
  const users = usersOf(repo);
  const commentOf = commentsOf(repo);
  /** @type {readonly string[]} */
  let kernels = [];
  return rowsOf(text).map((row) => {
    if (!row.isContinuation || row.exports.length > 0) kernels = row.exports.map((name) => `${row.family}/${name}`);
    const links = [...users(kernels)].map(([part, paths]) => {
      const all = paths.map((path) => `[${part}](${relative(dirname(CATALOGUE), path)})`);
      return all.find((link) => row.usedBy.includes(link)) ?? all[0];
    });
    const [note, production] = REFERENCE.exec(kernels.map(commentOf).join('')) ?? [];
    if (note === undefined) return { ...row, usedBy: links.join(', ') };
    const reference = production ? `[${REFERENCE_CELL}](${relative(dirname(CATALOGUE), production)})` : REFERENCE_CELL;
    return { ...row, usedBy: [reference, ...links].join(', ') };
  });
}

/**
 * Returns what is wrong with a row's mark as a reference implementation. A kernel needs one exactly if no production
 * code uses it and `quorate` has no function for it.
 *
 * @param {Row} row
 */
export function wrongReference({ usedBy, exports, ready }) {
  if (usedBy === '' && ready.length === 0 && exports.length > 0)
    return `add to the doc comment of ${exports[0]}: "A reference implementation: no Quorate feature uses it."`;
  if (isReference(usedBy) && usedBy.includes(', '))
    return `production code uses this pattern, so ${exports[0]} is no longer a reference implementation`;
  return undefined;
}

/** @param {string} cell */
const isReference = (cell) => cell.replace(/^\[/, '').startsWith(REFERENCE_CELL);

/**
 * Returns the catalogue with its last column replaced.
 *
 * @param {string} text
 * @param {readonly Row[]} rows
 */
export function withColumn(text, rows) {
  const lines = text.split('\n');
  for (const { line, head, usedBy } of rows) lines[line - 1] = `${head} ${usedBy}${usedBy === '' ? '' : ' '}|`;
  return lines.join('\n');
}

/** @param {readonly Row[]} rows */
export const countOf = (rows) =>
  `${rows.filter(({ usedBy }) => usedBy !== '' && !isReference(usedBy)).length} of the ${rows.length} rows`;

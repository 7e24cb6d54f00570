import { dirname, relative } from 'node:path/posix';
import { CATALOGUE, rowsOf } from './rows.js';
import { usersOf } from './users.js';

/** @import { Repo } from '../../check/types.ts' */
/** @import { Row } from './rows.js' */

/**
 * Returns the catalogue's rows with the "Used in" column computed from the imports. Each component links to one file.
 * An existing link is kept while it is valid, so that adding a file does not change the page.
 *
 * @param {Repo} repo
 * @param {string} text
 * @returns {Row[]}
 */
export function rowsInUse(repo, text) {
  const users = usersOf(repo);
  /** @type {readonly string[]} */
  let kernels = [];
  return rowsOf(text).map((row) => {
    if (!row.isContinuation || row.exports.length > 0) kernels = row.exports.map((name) => `${row.family}/${name}`);
    const links = [...users(kernels)].map(([part, paths]) => {
      const all = paths.map((path) => `[${part}](${relative(dirname(CATALOGUE), path)})`);
      return all.find((link) => row.usedBy.includes(link)) ?? all[0];
    });
    return { ...row, usedBy: links.join(', ') };
  });
}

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
export const countOf = (rows) => `${rows.filter(({ usedBy }) => usedBy !== '').length} of the ${rows.length} rows`;

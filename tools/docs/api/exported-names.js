/** The list of exported names, which reveals an accidental change to the public API. */

/** @import { Subpath } from './public-api.js' */

export const LIST = 'tests/compatibility/exported-names.txt';

/**
 * Returns the text of the list: each entry point, followed by its names on indented lines.
 *
 * @param {readonly Subpath[]} api
 */
export function listOf(api) {
  const sections = api.map(({ specifier, exported }) => {
    const names = exported.map(({ name }) => `  ${name}\n`).sort();
    return `${specifier}\n${names.join('')}`;
  });
  return sections.sort().join('');
}

/**
 * Returns the entry points and names that are in only one of two lists, as a diff.
 *
 * @param {string} recorded
 * @param {string} current
 */
export function differenceOf(recorded, current) {
  const before = qualifiedNames(recorded);
  const after = qualifiedNames(current);
  const removed = [...before].filter((name) => !after.has(name)).map((name) => `- ${name}`);
  const added = [...after].filter((name) => !before.has(name)).map((name) => `+ ${name}`);
  return [...removed, ...added];
}

/** @param {string} list */
function qualifiedNames(list) {
  /** @type {Set<string>} */
  const names = new Set();
  let specifier = '';
  for (const line of list.split('\n').filter(Boolean)) {
    const isName = line.startsWith(' ');
    if (!isName) specifier = line;
    names.add(isName ? `${specifier}: ${line.trim()}` : line);
  }
  return names;
}

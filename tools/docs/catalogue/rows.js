export const CATALOGUE = 'docs/catalogue.md';

/**
 * A line of the catalogue: what one wants, what to take, from which family, and who uses it.
 *
 * @typedef {object} Row
 * @property {number} line
 * @property {string} family
 * @property {readonly string[]} exports
 * @property {readonly string[]} ready The ready-made functions.
 * @property {boolean} isMore It says more of the row above.
 * @property {string} head All but the last cell.
 * @property {string} usedBy Links to the files that show it.
 */

/** @param {string} text @returns {Row[]} */
export function rowsOf(text) {
  return text.split('\n').flatMap((line, at) => {
    const [, head, want, take, family, usedBy] =
      /^(\| ([^|]+) \| ([^|]+) \| \[([^\]]+)\] \|)(?:([^|]*)\|)?$/.exec(line) ?? [];
    if (head === undefined || want === undefined || take === undefined || family === undefined) return [];
    const names = [...take.matchAll(/`([^`]+)`/g)].map((match) => /** @type {string} */ (match[1]));
    return {
      line: at + 1,
      family,
      exports: names.filter((name) => !name.endsWith('()')),
      ready: names.filter((name) => name.endsWith('()')).map((name) => name.slice(0, -2)),
      isMore: want.startsWith('…'),
      head,
      usedBy: (usedBy ?? '').trim(),
    };
  });
}

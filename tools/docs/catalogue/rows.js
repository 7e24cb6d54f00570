export const CATALOGUE = 'packages/patterns/docs/catalogue.md';

/**
 * A row of the catalogue: use case, pattern, family and users.
 *
 * @typedef {object} Row
 * @property {number} line
 * @property {string} family
 * @property {readonly string[]} exports
 * @property {readonly string[]} ready The functions of `@quorate/in-process` that the row names.
 * @property {boolean} isContinuation Whether the row starts with `…` and continues the row above.
 * @property {string} head The row's text without its last cell.
 * @property {string} usedBy The last cell: links to files that use the pattern.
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
      isContinuation: want.startsWith('…'),
      head,
      usedBy: (usedBy ?? '').trim(),
    };
  });
}

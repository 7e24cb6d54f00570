import { rowsInUse, withColumn, wrongReference } from '../../docs/catalogue/column.js';
import { CATALOGUE } from '../../docs/catalogue/rows.js';

/** @import { Rule } from '../types.ts' */

/** The catalogue's "Used in" column must match the imports, and unused kernels must be marked. @type {Rule} */
export const catalogue = {
  name: 'catalogue',
  check(repo) {
    if (!repo.has(CATALOGUE)) return [];
    const text = repo.text(CATALOGUE);
    const lines = text.split('\n');
    const rows = rowsInUse(repo, text);
    const right = withColumn(text, rows).split('\n');
    const outdated = right.flatMap((line, at) =>
      line === lines[at]
        ? []
        : { path: CATALOGUE, line: at + 1, message: `run npm run catalogue, which changes this line to: ${line}` },
    );
    const unmarked = rows.flatMap((row) => {
      const message = wrongReference(row);
      return message === undefined ? [] : { path: CATALOGUE, line: row.line, message };
    });
    return [...outdated, ...unmarked];
  },
};

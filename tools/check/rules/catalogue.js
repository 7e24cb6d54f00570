import { rowsInUse, withColumn } from '../../docs/catalogue/column.js';
import { CATALOGUE } from '../../docs/catalogue/rows.js';

/** @import { Rule } from '../types.ts' */

/** The catalogue's "Used in" column must match the imports. @type {Rule} */
export const catalogue = {
  name: 'catalogue',
  check(repo) {
    if (!repo.has(CATALOGUE)) return [];
    const text = repo.text(CATALOGUE);
    const lines = text.split('\n');
    const right = withColumn(text, rowsInUse(repo, text)).split('\n');
    return right.flatMap((line, at) =>
      line === lines[at]
        ? []
        : { path: CATALOGUE, line: at + 1, message: `run npm run catalogue, which changes this line to: ${line}` },
    );
  },
};

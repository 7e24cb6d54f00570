import { rowsInUse, withColumn } from '../../docs/catalogue/column.js';
import { CATALOGUE } from '../../docs/catalogue/rows.js';

/** @import { Rule } from '../types.ts' */

/** The catalogue says where the cluster uses each pattern today. @type {Rule} */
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
        : { path: CATALOGUE, line: at + 1, message: `run npm run catalogue, which makes it: ${line}` },
    );
  },
};

/** @import { Measured, Size } from './measure.js' */

/** Smaller exports are not listed. An unlisted export fails the check if it grows beyond this size. */
const LISTED_BYTES_MIN = 1000;
/** Returns the largest accepted size: the recorded size plus 10% or 150 bytes, whichever is more. */
const allowed = (/** @type {number} */ recorded) => Math.floor(Math.max(recorded * 1.1, recorded + 150));

const HEAD = `# Bundle sizes

These tables show how many bytes one import from \`@quorate/patterns\` or \`@quorate/in-process\` adds to a browser bundle, minified and compressed. Exports share code, so a whole subpath is smaller than the sum of its rows. Exports under ${(LISTED_BYTES_MIN / 1000).toFixed(0)} kB are not listed.

\`npm run sizes\` generates this page. \`npm run sizes -- --check\` fails if an export has grown by more than 10% (and more than 150 bytes), is missing from the table, or no longer exists.
`;

/**
 * Formats the contents of bench/tables/sizes.md.
 *
 * @param {readonly Measured[]} measured
 * @returns {string}
 */
export function tableOf(measured) {
  const parts = measured.map(({ specifier, whole, exports: all }) => {
    const listed = [...all].filter(([, { minified }]) => minified >= LISTED_BYTES_MIN);
    const lines = listed
      .sort(([a, x], [b, y]) => y.minified - x.minified || (a < b ? -1 : 1))
      .map(([name, size]) => line(name, size));
    return [
      '',
      `## ${specifier}`,
      '',
      '| import | minified | gzip | brotli |',
      '|---|--:|--:|--:|',
      line('*', whole),
      ...lines,
      '',
    ].join('\n');
  });
  return HEAD + parts.join('');
}

/** @param {string} name @param {Size} size */
const line = (name, { minified, gzip, brotli }) =>
  `| ${name === '*' ? 'all exports' : `\`${name}\``} | ${[minified, gzip, brotli].map(grouped).join(' | ')} |`;

/** @param {number} count */
const grouped = (count) => String(count).replace(/\B(?=(\d{3})+$)/g, ',');

/**
 * Parses the minified sizes from the table, by subpath and export.
 *
 * @param {string} table
 * @returns {Map<string, Map<string, number>>}
 */
export function readTable(table) {
  /** @type {Map<string, Map<string, number>>} */
  const recorded = new Map();
  /** @type {Map<string, number>} */
  let lines = new Map();
  for (const text of table.split('\n')) {
    const heading = /^## (\S+)$/.exec(text);
    const row = /^\| (?:all exports|`(.+?)`) \| ([\d,]+) \|/.exec(text);
    if (heading !== null) {
      lines = new Map();
      recorded.set(/** @type {string} */ (heading[1]), lines);
    }
    if (row !== null) lines.set(row[1] ?? '*', Number(/** @type {string} */ (row[2]).replaceAll(',', '')));
  }
  return recorded;
}

/**
 * Compares the table with new measurements and returns a message for each problem.
 *
 * @param {string} table
 * @param {readonly Measured[]} measured
 * @returns {string[]}
 */
export function problemsWith(table, measured) {
  const recorded = readTable(table);
  const problems = measured.flatMap((each) => {
    const lines = recorded.get(each.specifier);
    if (lines === undefined) return [`${each.specifier} is not in the table`];
    return problemsOfSubpath(each, lines);
  });
  const known = new Set(measured.map(({ specifier }) => specifier));
  const gone = [...recorded.keys()].filter((specifier) => !known.has(specifier));
  return [...problems, ...gone.map((specifier) => `${specifier} is in the table, but cannot be imported`)];
}

/**
 * @param {Measured} measured
 * @param {ReadonlyMap<string, number>} lines
 * @returns {string[]}
 */
function problemsOfSubpath({ specifier, exports: all }, lines) {
  const gone = [...lines.keys()].filter((name) => name !== '*' && !all.has(name));
  const problems = [...all].flatMap(([name, { minified }]) => {
    const recorded = lines.get(name);
    const most = recorded === undefined ? LISTED_BYTES_MIN : allowed(recorded);
    if (minified <= most) return [];
    const was =
      recorded === undefined
        ? 'and is not in the table'
        : `where the table has ${recorded}, and at most ${most} are allowed`;
    return [`${name} of ${specifier} adds ${minified} bytes, ${was}`];
  });
  return [...problems, ...gone.map((name) => `${name} is in the table, but ${specifier} does not export it`)];
}

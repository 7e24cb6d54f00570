import { fencesOf } from '../check/markdown.js';
import { parseModule } from '../check/module.js';
import { walk } from '../check/walk.js';

/** @import { Repo } from '../check/types.ts' */

/**
 * A runnable example: a Markdown block fenced as "ts run" or "js run". Further words on the fence are its `labels`.
 *
 * @typedef {object} Example
 * @property {string} path
 * @property {number} line
 * @property {string} language
 * @property {readonly string[]} labels
 * @property {string} code
 */

/**
 * Returns the runnable examples in a Markdown text.
 *
 * @param {string} path
 * @param {string} text
 * @returns {Example[]}
 */
export function examplesIn(path, text) {
  return fencesOf(text).flatMap(({ info, code, line }) => {
    const [language = '', mark, ...labels] = info.split(/\s+/);
    return /^[jt]s$/.test(language) && mark === 'run' ? [{ path, line, language, labels, code }] : [];
  });
}

/**
 * Returns the runnable examples in all Markdown files of a repository.
 *
 * @param {Repo} repo
 * @returns {Example[]}
 */
export const examplesOf = (repo) =>
  repo.paths.filter((path) => path.endsWith('.md')).flatMap((path) => examplesIn(path, repo.text(path)));

/**
 * Converts an example to a module, padded so that its line numbers match the Markdown file. An expression statement
 * followed by `// => 5` becomes an assertion that its value is 5.
 *
 * @param {Example} example
 * @returns {string}
 */
export function moduleOf({ path, line, language, code }) {
  const whole = `${'\n'.repeat(line - 1)}${code}\n`;
  const { program, comments, lineOf } = parseModule(`${path}.${language}`, whole);
  /** @type {Map<number, string>} Expected values by line number. */
  const claims = new Map();
  for (const { start, end } of comments) {
    const claim = /^\/\/ => (.+)$/.exec(whole.slice(start, end));
    if (claim !== null) claims.set(lineOf(start), /** @type {string} */ (claim[1]));
  }
  if (claims.size === 0) return whole;
  /** @type {{ at: number, text: string }[]} */
  const edits = [];
  walk(program, (node) => {
    const claim = node.type === 'ExpressionStatement' ? claims.get(lineOf(node.end - 1)) : undefined;
    if (claim === undefined) return;
    const { start, end } = node['expression'];
    claims.delete(lineOf(node.end - 1));
    edits.push({ at: start, text: '__claim(' }, { at: end, text: `, (${claim}), ${lineOf(start)})` });
  });
  const [misplaced] = claims.keys();
  if (misplaced !== undefined)
    throw new Error(`${path}:${misplaced}: "// =>" must follow an expression statement on the same line`);
  const claimed = edits.reduceRight((text, { at, text: put }) => text.slice(0, at) + put + text.slice(at), whole);
  return `${claimed}${CLAIM[/** @type {'ts' | 'js'} */ (language)](path)}`;
}

/** The body of the generated assertion function. It compares values as JSON, which suffices for short literals. */
const BODY = `
  const shown = (value) => JSON.stringify(value, (_key, each) =>
    each === undefined || typeof each === 'bigint' || Number.isNaN(each) ? String(each) : each instanceof Set || each instanceof Map ? [...each] : each);
  if (shown(found) !== shown(expected)) throw new Error(PLACE + line + ': the value is ' + shown(found) + ', not ' + shown(expected));
}
`;
const CLAIM = {
  js: (/** @type {string} */ path) =>
    `function __claim(found, expected, line) {${BODY.replace('PLACE', () => JSON.stringify(`${path}:`))}`,
  ts: (/** @type {string} */ path) =>
    `function __claim(found: unknown, expected: unknown, line: number): void {${BODY.replace('PLACE', () => JSON.stringify(`${path}:`)).replace('(value)', '(value: unknown)')}`,
};

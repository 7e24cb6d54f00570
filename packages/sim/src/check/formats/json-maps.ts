/**
 * Parses operations as JSON objects, separate or in one array. They have the fields of `history.edn`, with strings for
 * keywords.
 */
import { type Edn, type EdnMap, Keyword, Symbolic } from './edn.ts';
import { HistoryFormatError } from './history-format-error.ts';

/** Detects a JSON history. A JSON log also consists of objects, but those have a `logger_name`. */
export const isJsonHistory = (text: string): boolean =>
  /^\s*(?:\[\s*\{\s*"|\{(?!.*"logger_name")(?=\s*").*"process"\s*:)/.test(text);

/** Tokens for finding object boundaries. An unclosed string ends at its line, and `JSON.parse` then reports it. */
const MARKS = /"(?:[^"\\\n]|\\.)*"?|[^\s,[\]]|\n/g;

/** Yields each object with the line on which it starts. Throws `HistoryFormatError`. */
export function* jsonMaps(text: string): Generator<{ readonly line: number; readonly map: EdnMap }> {
  let [line, depth] = [1, 0];
  let begin = { line, index: 0 };
  for (const { 0: mark, index } of text.matchAll(MARKS)) {
    if (mark === '\n') line += 1;
    else if (mark === '{' && depth++ === 0) begin = { line, index };
    else if (depth === 0) throw new HistoryFormatError(line, 'expected an object {…}');
    else if (mark === '}' && --depth === 0)
      yield { line: begin.line, map: mapOf(text.slice(begin.index, index + 1), begin.line) };
  }
  if (depth > 0) throw new HistoryFormatError(begin.line, 'expected more input: the object is not closed');
}

const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;

/** Turns an unsafe integer into a string, because rounding could make two different values equal. */
const quoteIfUnsafe = (token: string): string =>
  /^-?\d{16,}$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${token}"` : token;

function mapOf(text: string, line: number): EdnMap {
  let map: Map<string, Edn>;
  try {
    map = ednOf(JSON.parse(text.replace(STRING_OR_NUMBER, quoteIfUnsafe))) as Map<string, Edn>;
  } catch (error) {
    throw new HistoryFormatError(line, (error as Error).message);
  }
  const isTimeout = map.get('type') === 'fail' && /^timed?-?out$/.test(String(map.get('value')));
  for (const name of isTimeout ? ['type', 'f', 'value'] : ['type', 'f']) {
    const value = map.get(name);
    if (typeof value === 'string') map.set(name, new Keyword(value));
  }
  return map;
}

function ednOf(value: unknown): Edn {
  if (typeof value === 'boolean') return new Symbolic(String(value));
  if (Array.isArray(value)) return value.map(ednOf);
  if (typeof value !== 'object' || value === null) return value as Edn;
  return new Map(Object.entries(value).map(([name, each]) => [name, ednOf(each)]));
}

import { type Edn, type EdnMap, EdnReader, isMap, Keyword, Symbolic } from './edn.ts';
import { HistoryFormatError } from './history-format-error.ts';
import { isJsonHistory, jsonMaps } from './json-maps.ts';
import { messageOf } from './log-line.ts';

const TYPES = ['invoke', 'ok', 'fail', 'info'] as const;
/** Entry types that are instructions from Jepsen's generator to a worker, not operations. */
const GENERATOR_TYPES: ReadonlySet<string> = new Set(['sleep', 'log']);
/** The position increment between operations on the same line. */
const SAME_LINE = 2 ** -20;

/** One entry of an operation log: a process invoked an operation or learned its result. */
export interface HistoryLine {
  /** The 1-based line number. */
  readonly line: number;
  /** The line number plus a fraction that orders several entries on one line. */
  readonly at?: number;
  /** The number or name of a client, or of a fault injector such as `nemesis`. */
  readonly process: number | string;
  /** `fail` means that the operation did not happen, and `info` that it may have. */
  readonly type: (typeof TYPES)[number];
  readonly f: string;
  readonly key: Edn | undefined;
  readonly value: Edn | undefined;
}

/** Whether a process name is that of Jepsen's fault injector. */
export const isNemesis = (name: string): boolean => /nemesis/i.test(name);

/**
 * Parses an operation log in any format that Jepsen or Knossos writes:
 * - EDN maps (`history.edn`), separate or in one vector: `{:process 0, :type :invoke, :f :put, :key "0", :value "x"}`
 * - The same as JSON: `{"process": 0, "type": "invoke", "f": "put", "key": "0", "value": "x"}`
 * - Lines of `history.txt`: `0  :invoke  :cas  [1 2]`
 * - Such lines within a log (`jepsen.log` or console output). Other log lines are skipped.
 *
 * A map without `:f` gets `defaultFunction`, if that is set. Throws `HistoryFormatError`.
 */
export function readHistoryLines(text: string, defaultFunction?: string): readonly HistoryLine[] {
  const unmarked = text.startsWith('\uFEFF') ? text.slice(1) : text;
  const content = unmarked.replace(/\r(?!\n)/g, '\n');
  const f = defaultFunction === undefined ? undefined : new Keyword(defaultFunction);
  if (isJsonHistory(content)) return fromJson(content, f);
  return /^(?:\s|;.*)*(?:[[(#]|\{(?!\s*"))/.test(content) ? fromEdn(content, f) : fromLog(content);
}

function fromJson(text: string, defaultFunction: Keyword | undefined): readonly HistoryLine[] {
  const lines: HistoryLine[] = [];
  for (const { line, map } of jsonMaps(text)) {
    const parsed = fromMap(map, line, placeAfter(lines.at(-1), line), defaultFunction);
    if (parsed !== undefined) lines.push(parsed);
  }
  return lines;
}

const placeAfter = (last: HistoryLine | undefined, line: number): number =>
  last?.line === line ? (last.at ?? line) + SAME_LINE : line;

function fromEdn(text: string, defaultFunction: Keyword | undefined): readonly HistoryLine[] {
  const lines: HistoryLine[] = [];
  const reader = new EdnReader(text);
  const closing = reader.passes('[') ? ']' : reader.passes('(') ? ')' : undefined;
  let [line, counted] = [1, 0];
  while (closing === undefined ? !reader.atEnd() : !reader.passes(closing)) {
    const { position } = reader;
    const before = line;
    for (; counted < position; counted += 1) if (text[counted] === '\n') line += 1;
    const last = lines.at(-1);
    if (closing === undefined && last !== undefined && line === before) throw new HistoryFormatError(line, ONE_MAP);
    const map = mapAt(reader, text, position, line);
    const parsed = fromMap(map, line, placeAfter(last, line), defaultFunction);
    if (parsed !== undefined) lines.push(parsed);
  }
  if (!reader.atEnd()) {
    const rest = text.slice(0, reader.position).split('\n').length;
    throw new HistoryFormatError(rest, `expected the end of the file after the closing ${closing}`);
  }
  return lines;
}

const ONE_MAP = 'expected one map {…} on the line';

function mapAt(reader: EdnReader, text: string, position: number, line: number): EdnMap {
  let value: Edn;
  try {
    value = reader.value();
  } catch (error) {
    // A map without its closing brace extends into the following lines. Parse its first line alone, which throws an
    // error with a more useful position.
    const end = text.indexOf('\n', position);
    const indent = position - (text.lastIndexOf('\n', position) + 1);
    if (end >= 0 && /^\s*[{#]/.test(text.slice(end, end + 100)))
      valueOf(' '.repeat(indent) + text.slice(position, end), line);
    throw new HistoryFormatError(line, messageOfError(error));
  }
  if (!isMap(value)) throw new HistoryFormatError(line, ONE_MAP);
  return value;
}

function fromMap(map: EdnMap, line: number, at: number, defaultFunction: Keyword | undefined): HistoryLine | undefined {
  const parts = {
    process: field(map, 'process', line),
    type: field(map, 'type', line),
    f: map.get('f') ?? defaultFunction ?? field(map, 'f', line),
    key: map.get('key'),
    value: map.get('value'),
  };
  return checked(line, at, parts);
}

/** Captured console output can contain ANSI colour codes. */
const COLOUR_CODE = new RegExp(`${String.fromCharCode(0x1b)}\\[[\\d;]*m`, 'g');

function fromLog(text: string): readonly HistoryLine[] {
  const lines: HistoryLine[] = [];
  /** True while continuation lines are allowed: log messages and operation errors can span several lines. */
  let isOpen = false;
  for (const [index, raw] of text.split('\n').entries()) {
    const content = raw.replace(COLOUR_CODE, '').trim();
    const message = messageOf(content);
    if (message === undefined && (isOpen || content === '' || content.startsWith(';'))) continue;
    if (message === undefined) {
      throw new HistoryFormatError(
        index + 1,
        `expected "{:process …}" or "INFO  jepsen.util - <process> :invoke :read nil", got ${JSON.stringify(content.slice(0, 80))}`,
      );
    }
    const parsed = message.isOperation ? fromMessage(message.text, index + 1) : undefined;
    isOpen = parsed === undefined || parsed.hasError;
    if (parsed?.line !== undefined) lines.push(parsed.line);
  }
  return lines;
}

/** Parses `<process> :type :f value`, optionally followed by an error in plain text. */
function fromMessage(
  text: string,
  line: number,
): { readonly line: HistoryLine | undefined; readonly hasError: boolean } {
  const reader = new EdnReader(text);
  const next = (): Edn | undefined => {
    try {
      return reader.atEnd() ? undefined : reader.value();
    } catch (error) {
      throw new HistoryFormatError(line, messageOfError(error));
    }
  };
  const [process, type, f] = [next(), next(), next()];
  let value: Edn | undefined;
  try {
    value = next();
  } catch (error) {
    // Non-client processes may print values that are not valid EDN.
    if (typeof process === 'number' || (type instanceof Keyword && type.name !== 'info' && !isNemesis(shown(process))))
      throw error;
    return { line: checked(line, line, { process, type, f, key: undefined, value: undefined }), hasError: true };
  }
  return { line: checked(line, line, { process, type, f, key: undefined, value }), hasError: !reader.atEnd() };
}

function valueOf(content: string, line: number): Edn {
  try {
    return new EdnReader(content).value();
  } catch (error) {
    throw new HistoryFormatError(line, messageOfError(error));
  }
}

const messageOfError = (error: unknown): string => (error instanceof Error ? error.message : String(error));

function field(map: EdnMap, name: string, line: number): Edn {
  const value = map.get(name);
  if (value === undefined) throw new HistoryFormatError(line, `expected a field :${name}`);
  return value;
}

function checked(
  line: number,
  at: number,
  { process, type, f, key, value }: Readonly<Record<'process' | 'type' | 'f' | 'key' | 'value', Edn | undefined>>,
): HistoryLine | undefined {
  const name = process instanceof Keyword || process instanceof Symbolic ? process.name : process;
  const named = typeof name === 'string' && /^(?:0|[1-9]\d{0,14})$/.test(name) ? Number(name) : name;
  if (typeof named !== 'number' && typeof named !== 'string') {
    throw new HistoryFormatError(line, 'expected a process number');
  }
  if (type instanceof Keyword && GENERATOR_TYPES.has(type.name)) return undefined;
  const known = TYPES.find((candidate) => type instanceof Keyword && type.name === candidate);
  if (known === undefined)
    throw new HistoryFormatError(line, 'expected one of :invoke, :ok, :fail, :info after the process');
  if (!(f instanceof Keyword) && typeof named === 'number')
    throw new HistoryFormatError(line, 'expected the operation, such as :read');
  return { line, at, process: named, type: known, f: shown(f), key, value };
}

/** Formats an operation name. A nemesis may use any value as the name. */
function shown(f: Edn | undefined): string {
  if (f instanceof Keyword || f instanceof Symbolic) return f.name;
  return Array.isArray(f) ? f.map(shown).join(' ') : f === null || f === undefined ? 'nil' : String(f);
}

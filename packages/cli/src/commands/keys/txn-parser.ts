/**
 * Parses transactions in etcdctl's syntax, with one comparison or operation per line:
 *
 *     value("stock") = "1"        also version, create, mod and lease, which compare numbers; =, !=, < and >
 *     put stock 0 --lease 7
 *     get "a key" --prefix        also --to KEY, for get and del
 *     del reserved
 */
import {
  type Compare,
  type Comparison,
  createRevision,
  get,
  type Keys,
  leaseIdOf,
  modRevision,
  put,
  remove,
  type Transaction,
  type TxnOperation,
  value,
  version,
} from '@quorate/cluster/client';
import { SettingsError } from 'quorate/internal/config/settings-error';

interface Word {
  readonly text: string;
  /** A quoted word is never treated as an option. */
  readonly quoted: boolean;
}

const WORD = /"(?:[^"\\]|\\.)*"|'[^']*'|[^\s"']+/.source;
const NEXT_WORD = new RegExp(`\\s*(${WORD})(?=\\s|$)`, 'y');
const COMPARISON = new RegExp(
  `^(\\w+)\\s*\\(\\s*("(?:[^"\\\\]|\\\\.)*"|'[^']*'|[^\\s"'()]+)\\s*\\)\\s*(!=|[=<>])\\s*(${WORD})$`,
);

const NUMBERS: Readonly<Record<string, (key: string, comparison: Comparison, operand: number) => Compare>> = {
  version,
  ver: version,
  create: createRevision,
  c: createRevision,
  mod: modRevision,
  m: modRevision,
  lease: (key, comparison, operand) => ({ ...modRevision(key, comparison, 0), target: 'lease', operand }),
};

export function parseComparison(line: string): Compare {
  const parts = COMPARISON.exec(line.trim());
  if (parts === null) throw wrong(line, 'expected a comparison like value("key") = "text" or version("key") > 0');
  const [target, key, comparison, operand] = [parts[1]!, unquoted(parts[2]!).text, parts[3] as Comparison, parts[4]!];
  const { text } = unquoted(operand);
  if (target === 'value' || target === 'val') return value(key, comparison, text);
  const compare = Object.hasOwn(NUMBERS, target) ? NUMBERS[target] : undefined;
  if (compare === undefined) throw wrong(line, `expected value, version, create, mod or lease, not ${target}`);
  return compare(key, comparison, (target === 'lease' ? leaseOf : numberOf)(line, text));
}

export function parseOperation(line: string): TxnOperation {
  const [kind, ...words] = wordsOf(line);
  const allowed = kind === undefined || kind.quoted ? undefined : OPTIONS.get(kind.text);
  if (allowed === undefined) throw wrong(line, 'expected put KEY VALUE, get KEY or del KEY');
  const { given, options } = sorted(line, words, allowed);
  const [key, text] = given;
  const count = kind!.text === 'put' ? 2 : 1;
  if (key === undefined || given.length !== count) {
    throw wrong(line, `expected ${count === 2 ? 'a key and a value' : 'one key'}; quote text that contains spaces`);
  }
  if (count === 2) {
    const lease = options.get('--lease');
    return put(key, text!, lease === undefined ? {} : { lease: leaseOf(line, lease) });
  }
  const keys = keysOf(line, key, options);
  return kind!.text === 'get' ? get(keys) : remove(keys);
}

/** Parses three sections separated by empty lines: comparisons, operations on success, and operations on failure. */
export function parseTransaction(text: string): Transaction {
  const parts: string[][] = [[], [], []];
  let at = 0;
  for (const line of text.split(/\r?\n/)) {
    if (line.trim() === '') at++;
    else if (at < parts.length) parts[at]!.push(line);
    else
      throw wrong(
        line,
        'expected nothing after the third part; the parts are comparisons, operations on success and operations on failure',
      );
  }
  const [comparisons, then, otherwise] = parts as [string[], string[], string[]];
  return {
    if: comparisons.map(parseComparison),
    then: then.map(parseOperation),
    else: otherwise.map(parseOperation),
  };
}

/** Maps each allowed option to whether it takes a value. */
const RANGE_OPTIONS: ReadonlyMap<string, boolean> = new Map([
  ['--prefix', false],
  ['--to', true],
]);
const OPTIONS: ReadonlyMap<string, ReadonlyMap<string, boolean>> = new Map([
  ['put', new Map([['--lease', true]])],
  ['get', RANGE_OPTIONS],
  ['del', RANGE_OPTIONS],
]);

function sorted(
  line: string,
  words: readonly Word[],
  allowed: ReadonlyMap<string, boolean>,
): { readonly given: readonly string[]; readonly options: ReadonlyMap<string, string> } {
  const given: string[] = [];
  const options = new Map<string, string>();
  for (let at = 0; at < words.length; at++) {
    const { text, quoted } = words[at]!;
    if (quoted || !text.startsWith('--')) {
      given.push(text);
      continue;
    }
    const equals = text.indexOf('=');
    const name = equals < 0 ? text : text.slice(0, equals);
    const takesValue = allowed.get(name);
    if (takesValue === undefined) throw wrong(line, `unknown option ${name}: quote it if it is a key or a value`);
    const operand = equals >= 0 ? text.slice(equals + 1) : takesValue ? words[++at]?.text : '';
    if (operand === undefined || (!takesValue && equals >= 0)) {
      throw wrong(line, `${name} ${takesValue ? 'needs a value' : 'takes no value'}`);
    }
    options.set(name, operand);
  }
  return { given, options };
}

function keysOf(line: string, key: string, options: ReadonlyMap<string, string>): Keys {
  const to = options.get('--to');
  if (!options.has('--prefix')) return to === undefined ? key : { from: key, to };
  if (to !== undefined) throw wrong(line, '--prefix and --to cannot be used together');
  return { prefix: key };
}

function wordsOf(line: string): readonly Word[] {
  const words: Word[] = [];
  const text = line.trim();
  for (let at = 0; at < text.length; at = NEXT_WORD.lastIndex) {
    NEXT_WORD.lastIndex = at;
    const found = NEXT_WORD.exec(text);
    if (found === null) throw wrong(line, 'unbalanced or misplaced quotes');
    words.push(unquoted(found[1]!));
  }
  return words;
}

/** Removes quotes. Double quotes allow JSON escapes, and single quotes are literal. */
function unquoted(word: string): Word {
  if (word.startsWith("'")) return { text: word.slice(1, -1), quoted: true };
  if (!word.startsWith('"')) return { text: word, quoted: false };
  try {
    return { text: JSON.parse(word.replaceAll('\t', '\\t')) as string, quoted: true };
  } catch {
    throw wrong(word, 'expected \\n, \\t, \\", \\\\ or \\u and four digits after a backslash');
  }
}

function numberOf(line: string, text: string): number {
  const number = Number(text);
  if (text.trim() !== '' && Number.isSafeInteger(number) && number >= 0) return number;
  throw wrong(line, `expected a non-negative integer, not ${text}`);
}

/** Lease IDs have up to 63 bits, so they can exceed the range of safe integers. */
function leaseOf(line: string, text: string): number {
  if (/^\d{1,19}$/.test(text) && BigInt(text) < 2n ** 63n) return leaseIdOf(BigInt(text));
  return numberOf(line, text);
}

function wrong(line: string, why: string): SettingsError {
  return new SettingsError(`txn: ${line.trim()}: ${why}`);
}

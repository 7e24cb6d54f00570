/**
 * Parses EDN (edn-format.org) as printed by Clojure: nil, numbers, strings, characters, keywords, symbols, vectors,
 * lists, sets and maps. Tags are ignored, and discarded values (`#_`) are skipped.
 */

export type Edn = null | number | string | Keyword | Symbolic | readonly Edn[] | EdnMap;
export type EdnMap = ReadonlyMap<string, Edn>;

export class Keyword {
  /** The name without its leading colon. */
  readonly name: string;
  constructor(name: string) {
    this.name = name;
  }
}

/** A bare word that is neither nil nor a number: `true`, `jepsen.util`, `-`. */
export class Symbolic {
  readonly name: string;
  constructor(name: string) {
    this.name = name;
  }
}

export const isMap = (value: Edn | undefined): value is EdnMap => value instanceof Map;
export const isVector = (value: Edn | undefined): value is readonly Edn[] => Array.isArray(value);

const BLANK = /(?:[\s,]|;[^\n]*)*/y;
const TOKEN =
  /(?:(?<mark>[[\]{}()])|(?<string>"(?:[^"\\]|\\[\s\S])*")|(?<character>\\(?:\w+|[\s\S]))|(?<dispatch>#(?:[_{#']|:?\w[^\s,[\]{}()"\\;]*|(?=")))|(?<word>[^\s,[\]{}()"#\\;][^\s,[\]{}()"\\;]*))/y;
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r', b: '\b', f: '\f' };
const CLOSING: Readonly<Record<string, string>> = { '[': ']', '(': ')', '{': '}' };
const DEPTH_MAX = 32;

/** Reads EDN values from a text one at a time. Throws `SyntaxError` with the 1-based column and the expected input. */
export class EdnReader {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** Skips whitespace and returns the offset of the next value, or of the end of the text. */
  get position(): number {
    BLANK.lastIndex = this.#at;
    BLANK.exec(this.#text);
    this.#at = BLANK.lastIndex;
    return this.#at;
  }

  atEnd(): boolean {
    return this.position === this.#text.length;
  }

  /** Consumes `mark` if it is the next character, and returns whether it was. */
  passes(mark: string): boolean {
    if (this.#text[this.position] !== mark) return false;
    this.#at += 1;
    return true;
  }

  value(depth: number = 0): Edn {
    if (depth > DEPTH_MAX) throw this.#wrong(`at most ${DEPTH_MAX} levels of brackets`);
    const token = this.#next();
    if (token['string'] !== undefined) return unescaped(token['string']);
    if (token['word'] !== undefined) return word(token['word']);
    if (token['character'] !== undefined) return character(token['character'].slice(1));
    if (token['dispatch'] !== undefined) return this.#dispatched(token['dispatch'], depth);
    const closing = CLOSING[token['mark'] as string];
    if (closing === undefined) throw this.#wrong(`a value before "${token['mark']}"`);
    const items = this.#until(closing, depth);
    return closing === '}' ? this.#map(items) : items;
  }

  #dispatched(sign: string, depth: number): Edn {
    if (sign === '#{') return this.#until('}', depth);
    // `#_ x` discards x. For a tag such as `#jepsen.history.Op{…}`, only the tagged value matters.
    if (sign === '#_') this.value(depth + 1);
    return this.value(depth + 1);
  }

  #until(closing: string, depth: number): Edn[] {
    const items: Edn[] = [];
    while (!this.passes(closing)) {
      if (this.#text.startsWith('#_', this.#at)) {
        this.#at += 2;
        this.value(depth + 1);
      } else items.push(this.value(depth + 1));
    }
    return items;
  }

  #map(items: readonly Edn[]): EdnMap {
    if (items.length % 2 !== 0) throw this.#wrong('a value for every key of the map');
    const map = new Map<string, Edn>();
    for (let i = 0; i < items.length; i += 2) {
      const key = items[i] as Edn;
      map.set(key instanceof Keyword ? key.name : String(key), items[i + 1] as Edn);
    }
    return map;
  }

  #next(): Readonly<Record<string, string | undefined>> {
    TOKEN.lastIndex = this.position;
    const match = TOKEN.exec(this.#text);
    if (match === null) throw this.#wrong(this.atEnd() ? 'more input, but the line ends' : 'a value');
    this.#at = TOKEN.lastIndex;
    return match.groups as Record<string, string | undefined>;
  }

  #wrong(expected: string): SyntaxError {
    const column = this.#at - this.#text.lastIndexOf('\n', this.#at - 1);
    return new SyntaxError(`column ${column}: expected ${expected}`);
  }
}

const unescaped = (literal: string): string =>
  literal
    .slice(1, -1)
    .replace(
      /\\(?:u([0-9a-fA-F]{4})|([0-3]?[0-7]{1,2})|([\s\S]))/g,
      (_all, code?: string, octal?: string, letter?: string) => {
        if (code !== undefined) return String.fromCharCode(Number.parseInt(code, 16));
        if (octal !== undefined) return String.fromCharCode(Number.parseInt(octal, 8));
        return ESCAPES[letter!] ?? letter!;
      },
    );

const CHARACTERS: Readonly<Record<string, string>> = {
  newline: '\n',
  space: ' ',
  tab: '\t',
  return: '\r',
  backspace: '\b',
  formfeed: '\f',
};

const character = (name: string): string =>
  /^u[0-9a-fA-F]{4}$/.test(name) ? String.fromCharCode(Number.parseInt(name.slice(1), 16)) : (CHARACTERS[name] ?? name);

/** Parses a bare word. An unsafe integer stays a string, because rounding could make two different values equal. */
const word = (text: string): Edn => {
  if (text === 'nil') return null;
  if (text.startsWith(':') && text.length > 1) return new Keyword(text.slice(1));
  if (/^[-+]?\d+N?$/.test(text)) {
    const whole = Number.parseInt(text, 10);
    return Number.isSafeInteger(whole) ? whole : String(BigInt(text.replace(/^\+|N$/g, '')));
  }
  return /^[-+]?\d+(?:\.\d*)?(?:[eE][-+]?\d+)?M?$/.test(text) ? Number.parseFloat(text) : new Symbolic(text);
};

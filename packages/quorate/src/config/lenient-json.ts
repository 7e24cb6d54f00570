/**
 * A lenient JSON parser for handwritten files. It accepts a byte order mark, comments and trailing commas, and
 * reports other errors with their line and column. `JSON.parse` accepts none of these, and its error positions vary
 * between Node.js versions.
 */
import { decodeText } from '@quorate/env/node';

/** A syntax error. `place` is its position, such as `line 3, column 5`. */
export class LenientJsonError extends Error {
  override readonly name = 'LenientJsonError';
  readonly place: string;
  constructor(message: string, place: string) {
    super(message);
    this.place = place;
  }
}

export interface LenientJson {
  readonly value: unknown;
  /**
   * The positions of each top-level key and its value, such as `line 3, column 5`. For a duplicate key, the last one
   * wins.
   */
  readonly places: ReadonlyMap<string, { readonly key: string; readonly value: string }>;
}

const DEPTH_MAX = 100;

const BLANK = /(?:[\s\ufeff]+|\/\/[^\n\r]*|\/\*[\s\S]*?\*\/)*/y;
const STRING = /"(?:[^"\\\n\r]|\\.)*"/y;
const STRING_OR_COMMENT = /"(?:[^"\\\n\r]|\\.)*"|\/\/[^\n\r]*|\/\*[\s\S]*?\*\//g;
const SCALAR = /[^\s,:{}[\]"'/]+/y;

/**
 * Decodes a JSON file. Throws `TextEncodingError` unless it is UTF-8 or UTF-16. Another encoding is tolerated if it
 * affects only comments.
 */
export function decodeJsonFile(bytes: Uint8Array): string {
  const text = decodeText(bytes, { latin1Fallback: true });
  const withoutComments = text.replace(STRING_OR_COMMENT, (token) => (token.startsWith('"') ? token : ''));
  return /\P{ASCII}/u.test(withoutComments) ? decodeText(bytes) : text;
}

/** Parses lenient JSON. Throws `LenientJsonError` on a syntax error. */
export function parseLenientJson(text: string): LenientJson {
  return new Reader(text).read();
}

class Reader {
  readonly #text: string;
  #at = 0;
  readonly #places: Map<string, { key: string; value: string }> = new Map();

  constructor(text: string) {
    this.#text = text;
  }

  read(): LenientJson {
    const value = this.#value(0);
    this.#blank();
    if (this.#at < this.#text.length) this.#fail('expected the end of the text');
    return { value, places: this.#places };
  }

  #value(depth: number): unknown {
    this.#blank();
    if (depth > DEPTH_MAX) this.#fail(`expected at most ${DEPTH_MAX} levels of nesting`);
    switch (this.#text[this.#at]) {
      case '{':
        return this.#object(depth);
      case '[':
        return this.#array(depth);
      case '"':
        return this.#string();
      default:
        return this.#scalar();
    }
  }

  #object(depth: number): unknown {
    const entries: [string, unknown][] = [];
    this.#items('}', () => {
      if (this.#text[this.#at] !== '"') this.#fail('expected a name in double quotes');
      const key = this.#place(this.#at);
      const name = this.#string();
      this.#blank();
      if (this.#text[this.#at] !== ':') this.#fail(`expected a colon after "${name}"`);
      this.#at += 1;
      this.#blank();
      if (depth === 0) this.#places.set(name, { key, value: this.#place(this.#at) });
      entries.push([name, this.#value(depth + 1)]);
    });
    return Object.fromEntries(entries);
  }

  #array(depth: number): unknown {
    const items: unknown[] = [];
    this.#items(']', () => items.push(this.#value(depth + 1)));
    return items;
  }

  /** Reads the items from an opening bracket through the closing one. A trailing comma is allowed. */
  #items(end: string, item: () => void): void {
    this.#at += 1;
    for (;;) {
      this.#blank();
      if (this.#text[this.#at] === end) break;
      item();
      this.#blank();
      if (this.#text[this.#at] === ',') this.#at += 1;
      else if (this.#text[this.#at] !== end) this.#fail(`expected a comma or ${end}`);
    }
    this.#at += 1;
  }

  #string(): string {
    const written = this.#match(STRING);
    if (written === undefined) return this.#fail('expected a closing double quote on the same line');
    return this.#parsed(written, 'expected a string with valid escapes (write a backslash as \\\\)') as string;
  }

  #scalar(): unknown {
    const written = this.#match(SCALAR);
    if (written === undefined) return this.#fail('expected a value');
    return this.#parsed(written, 'expected a value (strings need double quotes)');
  }

  #parsed(written: string, expected: string): unknown {
    try {
      const value: unknown = JSON.parse(written);
      this.#at += written.length;
      return value;
    } catch {
      return this.#fail(expected);
    }
  }

  #blank(): void {
    this.#at += this.#match(BLANK)?.length ?? 0;
    if (this.#text.startsWith('/*', this.#at)) this.#fail('expected */ to close the comment');
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    return pattern.exec(this.#text)?.[0];
  }

  #fail(expected: string): never {
    const rest = this.#text.slice(this.#at, this.#at + 20).split(/[\r\n]/, 1)[0]!;
    const found = this.#at >= this.#text.length ? 'the end of the text' : JSON.stringify(rest || 'the end of the line');
    throw new LenientJsonError(`${expected}, found ${found}`, this.#place(this.#at));
  }

  #place(at: number): string {
    const lines = this.#text.slice(0, at).split(/\r\n?|\n/);
    return `line ${lines.length}, column ${lines.at(-1)!.length + 1}`;
  }
}

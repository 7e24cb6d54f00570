/** Matches an integer that may exceed JavaScript's safe range. It can also match inside a string, which is harmless. */
const LONG_INTEGER = /[:,[]\s*-?\d{16}/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/gs;

/**
 * Parses JSON, returning long integers as strings so that 64-bit lease and member ids are not rounded. Protobuf's JSON
 * mapping accepts both forms.
 */
function parseExactly(text: string): unknown {
  if (!LONG_INTEGER.test(text)) return JSON.parse(text);
  return JSON.parse(
    text.replace(STRING_OR_NUMBER, (token) => (/^-?[1-9]\d{15,19}$/.test(token) ? `"${token}"` : token)),
  );
}

/** Parses JSON, replacing V8's errors that quote the input, because the input may contain a password. */
function parse(text: string): unknown {
  try {
    return parseExactly(text);
  } catch (error) {
    if (!(error instanceof SyntaxError && error.message.endsWith('is not valid JSON'))) throw error;
    throw new SyntaxError('the body is not valid JSON: check that all strings are in double quotes');
  }
}

/** The deepest nesting of objects and arrays. Code that walks a deeper value could overflow the stack. */
const NESTING_MAX = 1000;
/** The most objects within one, because they are converted in one piece. The largest valid transaction has 32,769. */
const OBJECTS_MAX = 33_000;

/** Splits text that arrives in chunks into a sequence of JSON objects. */
export class JsonSplitter {
  readonly #maxLength: number;
  #text = '';
  /** The offset up to which `#text` has been scanned. */
  #at = 0;
  #depth = 0;
  #arrayDepth = 0;
  #objects = 0;
  #inString = false;

  /** `maxLength` is the maximum length of one object, in characters. */
  constructor(maxLength: number) {
    this.#maxLength = maxLength;
  }

  /** True while an incomplete object is buffered. A body of `null` counts as empty. */
  get partial(): boolean {
    return !['', 'null'].includes(this.#text.trim());
  }

  /** @throws SyntaxError if an object is too long, is nested too deeply or is not valid JSON. */
  push(piece: string): unknown[] {
    this.#text += piece;
    const out: unknown[] = [];
    for (; this.#at < this.#text.length; this.#at++) {
      if (!this.#closes(this.#text[this.#at]!)) continue;
      out.push(parse(this.#text.slice(0, this.#at + 1)));
      this.#text = this.#text.slice(this.#at + 1);
      this.#at = -1;
    }
    if (this.#text.length > this.#maxLength)
      throw new SyntaxError(`a JSON object exceeds the limit of ${this.#maxLength} characters`);
    return out;
  }

  /** Scans one character, and returns true if it closes a top-level object. */
  #closes(character: string): boolean {
    if (this.#inString) {
      if (character === '\\') this.#at += 1;
      else if (character === '"') this.#inString = false;
      return false;
    }
    if (character === '"') this.#inString = true;
    else if (character === '{') {
      this.#objects = this.#depth === 0 ? 1 : this.#objects + 1;
      this.#depth += 1;
      if (this.#objects > OBJECTS_MAX) throw new SyntaxError(`the request has more than ${OBJECTS_MAX} JSON objects`);
    } else if (character === '[') this.#arrayDepth += 1;
    else if (character === ']') this.#arrayDepth -= 1;
    else if (character === '}') {
      this.#depth -= 1;
      return this.#depth === 0;
    }
    if (this.#depth + this.#arrayDepth > NESTING_MAX) {
      throw new SyntaxError(`the JSON is nested more than ${NESTING_MAX} levels deep`);
    }
    return false;
  }
}

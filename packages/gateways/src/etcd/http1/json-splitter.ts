/** An integer that may be too long for a number of JavaScript, or what looks like one within a string. */
const LONG_INTEGER = /[:,[]\s*-?\d{16}/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/gs;

/** Long integers come out as strings, as which 64 bits may be written too: ids of leases and members must not be rounded. */
function parseExactly(text: string): unknown {
  if (!LONG_INTEGER.test(text)) return JSON.parse(text);
  return JSON.parse(
    text.replace(STRING_OR_NUMBER, (token) => (/^-?[1-9]\d{15,19}$/.test(token) ? `"${token}"` : token)),
  );
}

/** The parser quotes what is around a mistake, which may be a password. */
function parse(text: string): unknown {
  try {
    return parseExactly(text);
  } catch (error) {
    if (!(error instanceof SyntaxError && error.message.endsWith('is not valid JSON'))) throw error;
    throw new SyntaxError('the body is not valid JSON: are all texts in double quotes?');
  }
}

/** Cuts a text that arrives in pieces into the JSON objects that it is a sequence of. */
export class JsonSplitter {
  readonly #maxLength: number;
  #text = '';
  /** How far `#text` has been looked at. */
  #at = 0;
  #depth = 0;
  #inString = false;

  /** `maxLength` bounds one object. */
  constructor(maxLength: number) {
    this.#maxLength = maxLength;
  }

  /** True while an object has begun and not ended. `null` stands for none. */
  get partial(): boolean {
    return !['', 'null'].includes(this.#text.trim());
  }

  /** @throws SyntaxError for an object that is too long or no JSON. */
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
      throw new SyntaxError(`a JSON object of more than ${this.#maxLength} characters`);
    return out;
  }

  /** Takes one character; true when it ends an object. */
  #closes(character: string): boolean {
    if (this.#inString) {
      if (character === '\\') this.#at += 1;
      else if (character === '"') this.#inString = false;
      return false;
    }
    if (character === '"') this.#inString = true;
    else if (character === '{') this.#depth += 1;
    else if (character === '}') {
      this.#depth -= 1;
      return this.#depth === 0;
    }
    return false;
  }
}

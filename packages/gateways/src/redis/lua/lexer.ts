/** Splits a Lua 5.1 script into tokens. */
import { ErrorReply } from '../resp/reply.ts';
import { stringToNumber } from './numbers.ts';

export interface Token {
  readonly kind: 'name' | 'keyword' | 'number' | 'string' | 'symbol' | 'end';
  readonly text: string;
  readonly line: number;
}

const KEYWORD =
  /^(and|break|do|else|elseif|end|false|for|function|if|in|local|nil|not|or|repeat|return|then|true|until|while)$/;
const SPACE_AND_COMMENTS = /([ \t\n\v\f\r]|--\[(=*)\[[\s\S]*?\]\2\]|--(?!\[=*\[).*)+/y;
/** Its groups are a name, a number, a long string and a quoted string. Like Lua, it includes letters in a number. */
const TOKEN =
  /([A-Za-z_]\w*)|(\.?\d[\d.]*(?:[eE][+-]?)?\w*)|(\[\[[\s\S]*?\]\])|("(?:\\[\s\S]|[^"\\\n])*"|'(?:\\[\s\S]|[^'\\\n])*')|\.\.\.?|[=~<>]=|[-+*/%^#<>=(){}[\];:,.]/y;
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b', f: '\f', v: '\v' };

export function scriptError(line: number, message: string): ErrorReply {
  return new ErrorReply(`ERR error in script at line ${line}: ${message}`);
}

export function tokenize(script: string): Token[] {
  // Lua reads every form of line break as `\n`, also inside strings.
  const source = script.replace(/\r\n?|\n\r?/g, '\n');
  const tokens: Token[] = [];
  let line = 1;
  let at = 0;
  const consume = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at;
    const match = pattern.exec(source);
    at += match?.[0].length ?? 0;
    line += (match?.[0].split('\n').length ?? 1) - 1;
    return match;
  };
  for (;;) {
    consume(SPACE_AND_COMMENTS);
    if (at === source.length) return [...tokens, { kind: 'end', text: '<eof>', line }];
    const startLine = line;
    const match = consume(TOKEN);
    if (match === null) throw scriptError(line, `unexpected '${source[at]}'`);
    tokens.push(toToken(match, startLine));
  }
}

function toToken([text, name, number, long, quoted]: RegExpExecArray, line: number): Token {
  if (name !== undefined) return { kind: KEYWORD.test(name) ? 'keyword' : 'name', text, line };
  if (long !== undefined) return { kind: 'string', text: long.slice(2, -2).replace(/^\n/, ''), line };
  if (quoted !== undefined) return { kind: 'string', text: decodeEscapes(quoted.slice(1, -1), line), line };
  if (number === undefined) return { kind: 'symbol', text, line };
  if (stringToNumber(number) === undefined) throw scriptError(line, `malformed number '${number.slice(0, 50)}'`);
  return { kind: 'number', text, line };
}

function decodeEscapes(text: string, line: number): string {
  return text.replace(/\\(\d{1,3}|[\s\S])/g, (_, code: string) => {
    if (!/^\d/.test(code)) return ESCAPES[code] ?? code;
    if (Number(code) > 255) throw scriptError(line, 'escape sequence too large');
    return String.fromCharCode(Number(code));
  });
}

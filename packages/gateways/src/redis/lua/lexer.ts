/** The words of a script: Lua 5.1, as far as scripts for Redis use it. */
import { ErrorReply } from '../resp/reply.ts';

export interface Token {
  readonly kind: 'name' | 'keyword' | 'number' | 'text' | 'sign' | 'end';
  readonly text: string;
  readonly line: number;
}

const KEYWORDS: ReadonlySet<string> = new Set(
  'and break do else elseif end false for function if in local nil not or repeat return then true until while'.split(
    ' ',
  ),
);
const SPACE = /(\s|--\[(=*)\[[\s\S]*?\]\2\]|--(?!\[=*\[).*)+/y;
const WORD =
  /([A-Za-z_]\w*)|(0[xX][\da-fA-F]+|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?)|(\[\[[\s\S]*?\]\])|("(?:\\[\s\S]|[^"\\\n])*"|'(?:\\[\s\S]|[^'\\\n])*')|(\.\.\.?|[=~<>]=|[-+*/%^#<>=(){}[\];:,.])/y;
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b', f: '\f', v: '\v' };

export function scriptError(line: number, what: string): ErrorReply {
  return new ErrorReply(`ERR the script, line ${line}: ${what}`);
}

export function tokenize(source: string): Token[] {
  const words: Token[] = [];
  let line = 1;
  let at = 0;
  const take = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at;
    const found = pattern.exec(source);
    at += found?.[0].length ?? 0;
    return found;
  };
  const count = (text: string | undefined): void => {
    line += text?.split('\n').length ?? 1;
    line -= 1;
  };
  for (;;) {
    count(take(SPACE)?.[0]);
    if (at === source.length) return [...words, { kind: 'end', text: 'the end', line }];
    const found = take(WORD);
    if (found === null) throw scriptError(line, `unexpected '${source[at]}'`);
    words.push({ ...wordOf(found), line });
    count(found[0]);
  }
}

function wordOf([all, name, number, long, quoted]: RegExpExecArray): Omit<Token, 'line'> {
  if (name !== undefined) return { kind: KEYWORDS.has(name) ? 'keyword' : 'name', text: name };
  if (number !== undefined) return { kind: 'number', text: number };
  if (long !== undefined) return { kind: 'text', text: long.slice(2, -2).replace(/^\r?\n/, '') };
  if (quoted !== undefined) return { kind: 'text', text: plain(quoted.slice(1, -1)) };
  return { kind: 'sign', text: all };
}

const plain = (quoted: string): string =>
  quoted.replace(/\\(\d{1,3}|[\s\S])/g, (_, code: string) =>
    /^\d/.test(code) ? String.fromCharCode(Number(code) & 255) : (ESCAPES[code] ?? code),
  );

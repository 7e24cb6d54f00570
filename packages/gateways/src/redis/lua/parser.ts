/** A recursive-descent parser for the supported subset of Lua 5.1. */

import { scriptError, type Token, tokenize } from './lexer.ts';
import { stringToNumber } from './numbers.ts';
import type { Block, Call, Expression, Item, Statement } from './syntax.ts';

/** Limits nesting, because each level uses stack space. */
const DEPTH_MAX = 100;
/** The left and right precedence of each binary operator (Lua 5.1 manual, 2.5.6). */
const PRECEDENCE: Readonly<Record<string, readonly [number, number]>> = {
  ...{ or: [1, 1], and: [2, 2], '<': [3, 3], '>': [3, 3], '<=': [3, 3], '>=': [3, 3], '~=': [3, 3], '==': [3, 3] },
  ...{ '..': [5, 4], '+': [6, 6], '-': [6, 6], '*': [7, 7], '/': [7, 7], '%': [7, 7], '^': [10, 9] },
};
const UNARY_PRECEDENCE = 8;
const CONSTANTS: Readonly<Record<string, boolean | undefined>> = { nil: undefined, true: true, false: false };

export function parseScript(source: string): Block {
  return new Parser(tokenize(source)).script();
}

class Parser {
  readonly #tokens: readonly Token[];
  #at = 0;
  #depth = 0;
  #loopDepth = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  script(): Block {
    const block = this.#block();
    if (this.#token.kind !== 'end') throw this.#unexpected();
    return block;
  }

  get #token(): Token {
    return this.#tokens[this.#at]!;
  }

  #unexpected(): Error {
    const { line, text } = this.#token;
    return scriptError(line, `unexpected '${text.slice(0, 50)}'`);
  }

  #is(text: string): boolean {
    const { kind, text: result } = this.#token;
    return result === text && (kind === 'symbol' || kind === 'keyword');
  }

  #accept(text: string): boolean {
    const matches = this.#is(text);
    if (matches) this.#at += 1;
    return matches;
  }

  #expect(text: string): void {
    if (!this.#accept(text))
      throw scriptError(this.#token.line, `expected '${text}', got '${this.#token.text.slice(0, 50)}'`);
  }

  #name(): string {
    if (this.#token.kind !== 'name') throw this.#unexpected();
    return this.#tokens[this.#at++]!.text;
  }

  #list<T>(one: () => T): T[] {
    const all = [one()];
    while (this.#accept(',')) all.push(one());
    return all;
  }

  #nested<T>(read: () => T): T {
    if (++this.#depth > DEPTH_MAX) throw scriptError(this.#token.line, `more than ${DEPTH_MAX} levels`);
    const result = read();
    this.#depth -= 1;
    return result;
  }

  #block(): Block {
    return this.#nested(() => {
      const statements: Statement[] = [];
      while (this.#token.kind !== 'end' && !['end', 'else', 'elseif', 'until'].some((token) => this.#is(token))) {
        const statement = this.#statement();
        if (statement !== undefined) statements.push(statement);
        this.#accept(';');
        if (statement?.kind === 'return' || statement?.kind === 'break') break;
      }
      return statements;
    });
  }

  #body(): Block {
    this.#expect('do');
    const body = this.#block();
    this.#expect('end');
    return body;
  }

  #loopBody(): Block {
    this.#loopDepth += 1;
    const body = this.#body();
    this.#loopDepth -= 1;
    return body;
  }

  #statement(): Statement | undefined {
    const { line } = this.#token;
    if (this.#is('function') || this.#is('repeat')) throw scriptError(line, `'${this.#token.text}' is not supported`);
    if (this.#accept(';')) return undefined;
    if (this.#is('do')) return { kind: 'do', body: this.#body() };
    if (this.#is('break') && this.#loopDepth === 0) throw scriptError(line, 'no loop to break');
    if (this.#accept('break')) return { kind: 'break' };
    if (this.#accept('if')) return this.#if();
    if (this.#accept('while')) return { kind: 'while', condition: this.#expression(), body: this.#loopBody() };
    if (this.#accept('for')) return this.#for(line);
    if (this.#accept('local')) {
      if (this.#is('function')) throw scriptError(line, "'function' is not supported");
      const names = this.#list(() => this.#name());
      return { kind: 'local', names, values: this.#accept('=') ? this.#expressions() : [] };
    }
    if (this.#accept('return')) {
      const isBare =
        this.#is(';') || this.#is('end') || this.#is('else') || this.#is('elseif') || this.#token.kind === 'end';
      return { kind: 'return', values: isBare ? [] : this.#expressions() };
    }
    const first = this.#suffixed();
    if (first.kind === 'call') return first;
    const targets = [first, ...(this.#accept(',') ? this.#list(() => this.#suffixed()) : [])];
    if (targets.some(({ kind }) => kind !== 'name' && kind !== 'index')) throw this.#unexpected();
    this.#expect('=');
    return { kind: 'assign', targets, values: this.#expressions() };
  }

  #if(): Statement {
    const condition = this.#expression();
    this.#expect('then');
    const then = this.#block();
    if (this.#accept('elseif')) return { kind: 'if', condition, then, otherwise: [this.#nested(() => this.#if())] };
    const otherwise = this.#accept('else') ? this.#block() : [];
    this.#expect('end');
    return { kind: 'if', condition, then, otherwise };
  }

  #for(line: number): Statement {
    const names = this.#list(() => this.#name());
    if (names.length === 1 && this.#accept('=')) {
      const range = this.#expressions();
      if (range.length < 2 || range.length > 3) throw scriptError(line, "'for' takes two or three numbers");
      return { kind: 'numeric-for', name: names[0]!, range, body: this.#loopBody(), line };
    }
    this.#expect('in');
    const iterator = this.#expression();
    if (iterator.kind !== 'call' || !/^i?pairs$/.test(iterator.name) || iterator.args.length !== 1)
      throw scriptError(line, "'for ... in' supports only ipairs(t) and pairs(t)");
    return { kind: 'generic-for', names, iterator, body: this.#loopBody() };
  }

  #expressions(): Expression[] {
    return this.#list(() => this.#expression());
  }

  #expression(above: number = 0): Expression {
    return this.#nested(() => {
      let left = this.#operand();
      for (let length = 0; ; length++) {
        const { text: operator, line, kind } = this.#token;
        const precedence = kind === 'symbol' || kind === 'keyword' ? PRECEDENCE[operator] : undefined;
        if (precedence === undefined || precedence[0] <= above) return left;
        if (length > DEPTH_MAX) throw scriptError(line, `more than ${DEPTH_MAX} operators in a row`);
        this.#at += 1;
        left = { kind: 'binary', operator, left, right: this.#expression(precedence[1]), line };
      }
    });
  }

  #operand(): Expression {
    const { kind, text, line } = this.#token;
    if (['not', '-', '#'].some((operator) => this.#accept(operator)))
      return { kind: 'unary', operator: text, operand: this.#expression(UNARY_PRECEDENCE), line };
    if (kind === 'number' || kind === 'string' || (kind === 'keyword' && text in CONSTANTS)) {
      this.#at += 1;
      return {
        kind: 'constant',
        value: kind === 'number' ? stringToNumber(text) : kind === 'string' ? text : CONSTANTS[text],
      };
    }
    return this.#is('{') ? this.#table() : this.#suffixed();
  }

  #suffixed(): Expression {
    const { line } = this.#token;
    let result: Expression;
    if (this.#accept('(')) {
      result = this.#expression();
      this.#expect(')');
      if (result.kind === 'call') result = { kind: 'parenthesised', call: result };
    } else result = { kind: 'name', name: this.#name() };
    for (let length = 0; ; length++) {
      if (length > DEPTH_MAX) throw scriptError(line, `more than ${DEPTH_MAX} levels`);
      if (this.#accept('.'))
        result = { kind: 'index', object: result, key: { kind: 'constant', value: this.#name() }, line };
      else if (this.#accept('[')) {
        result = { kind: 'index', object: result, key: this.#expression(), line };
        this.#expect(']');
      } else if (this.#is('(')) result = this.#call(result, line);
      else if (this.#is(':'))
        throw scriptError(line, 'method calls are not supported: write string.sub(s, ...) for s:sub(...)');
      else return result;
    }
  }

  #call(callee: Expression, line: number): Call {
    this.#expect('(');
    const args = this.#is(')') ? [] : this.#expressions();
    this.#expect(')');
    return { kind: 'call', name: calleeName(callee, line), args, line };
  }

  #table(): Expression {
    const { line } = this.#token;
    this.#expect('{');
    const items: Item[] = [];
    while (!this.#is('}')) {
      items.push(this.#item());
      if (!this.#accept(',') && !this.#accept(';')) break;
    }
    this.#expect('}');
    return { kind: 'table', items, line };
  }

  #item(): Item {
    const next = this.#tokens[this.#at + 1];
    let key: Expression | undefined;
    if (this.#accept('[')) {
      key = this.#expression();
      this.#expect(']');
      this.#expect('=');
    } else if (this.#token.kind === 'name' && next?.kind === 'symbol' && next.text === '=') {
      key = { kind: 'constant', value: this.#name() };
      this.#expect('=');
    }
    return { key, value: this.#expression() };
  }
}

function calleeName(callee: Expression, line: number): string {
  if (callee.kind === 'name') return callee.name;
  if (callee.kind === 'index' && callee.object.kind === 'name' && callee.key.kind === 'constant')
    return `${callee.object.name}.${callee.key.value}`;
  throw scriptError(line, 'only built-in functions can be called, and only by name');
}

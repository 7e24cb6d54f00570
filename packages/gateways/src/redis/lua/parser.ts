/** Reads a script. */

import { scriptError, type Token, tokenize } from './lexer.ts';
import type { Block, Call, Expression, Item, Statement } from './syntax.ts';

/** Of what stands in one another: each level takes some of the stack. */
const DEPTH_MAX = 100;
/** How strongly an operator binds, on its left and on its right (Lua 5.1, 2.5.6). */
const BINDING: Readonly<Record<string, readonly [number, number]>> = {
  ...{ or: [1, 1], and: [2, 2], '<': [3, 3], '>': [3, 3], '<=': [3, 3], '>=': [3, 3], '~=': [3, 3], '==': [3, 3] },
  ...{ '..': [5, 4], '+': [6, 6], '-': [6, 6], '*': [7, 7], '/': [7, 7], '%': [7, 7], '^': [10, 9] },
};
const UNARY_BINDING = 8;
const CONSTANTS: Readonly<Record<string, boolean | undefined>> = { nil: undefined, true: true, false: false };

export function parseScript(source: string): Block {
  return new Parser(tokenize(source)).whole();
}

class Parser {
  readonly #words: readonly Token[];
  #at = 0;
  #depth = 0;

  constructor(words: readonly Token[]) {
    this.#words = words;
  }

  whole(): Block {
    const block = this.#block();
    if (this.#word.kind !== 'end') throw this.#unexpected();
    return block;
  }

  get #word(): Token {
    return this.#words[this.#at]!;
  }

  #unexpected(): Error {
    const { line, text } = this.#word;
    return scriptError(line, `unexpected '${text.slice(0, 50)}'`);
  }

  #is(text: string): boolean {
    const { kind, text: found } = this.#word;
    return found === text && (kind === 'sign' || kind === 'keyword');
  }

  #take(text: string): boolean {
    const isThere = this.#is(text);
    if (isThere) this.#at += 1;
    return isThere;
  }

  #expect(text: string): void {
    if (!this.#take(text))
      throw scriptError(this.#word.line, `expected '${text}', got '${this.#word.text.slice(0, 50)}'`);
  }

  #name(): string {
    if (this.#word.kind !== 'name') throw this.#unexpected();
    return this.#words[this.#at++]!.text;
  }

  #list<T>(one: () => T): T[] {
    const all = [one()];
    while (this.#take(',')) all.push(one());
    return all;
  }

  #within<T>(read: () => T): T {
    if (++this.#depth > DEPTH_MAX) throw scriptError(this.#word.line, `more than ${DEPTH_MAX} levels`);
    const found = read();
    this.#depth -= 1;
    return found;
  }

  #block(): Block {
    return this.#within(() => {
      const statements: Statement[] = [];
      while (this.#word.kind !== 'end' && !['end', 'else', 'elseif', 'until'].some((word) => this.#is(word))) {
        const statement = this.#statement();
        if (statement !== undefined) statements.push(statement);
        this.#take(';');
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

  #statement(): Statement | undefined {
    const { line } = this.#word;
    if (this.#is('function') || this.#is('repeat')) throw scriptError(line, `there is no '${this.#word.text}' here`);
    if (this.#take(';')) return undefined;
    if (this.#is('do')) return { kind: 'do', body: this.#body() };
    if (this.#take('break')) return { kind: 'break' };
    if (this.#take('if')) return this.#if();
    if (this.#take('while')) return { kind: 'while', condition: this.#expression(), body: this.#body() };
    if (this.#take('for')) return this.#for(line);
    if (this.#take('local')) {
      if (this.#is('function')) throw scriptError(line, "there is no 'function' here");
      const names = this.#list(() => this.#name());
      return { kind: 'local', names, values: this.#take('=') ? this.#expressions() : [] };
    }
    if (this.#take('return')) {
      const isBare =
        this.#is(';') || this.#is('end') || this.#is('else') || this.#is('elseif') || this.#word.kind === 'end';
      return { kind: 'return', values: isBare ? [] : this.#expressions() };
    }
    const first = this.#suffixed();
    if (first.kind === 'call') return first;
    const targets = [first, ...(this.#take(',') ? this.#list(() => this.#suffixed()) : [])];
    if (targets.some(({ kind }) => kind !== 'name' && kind !== 'index')) throw this.#unexpected();
    this.#expect('=');
    return { kind: 'assign', targets, values: this.#expressions() };
  }

  #if(): Statement {
    const condition = this.#expression();
    this.#expect('then');
    const then = this.#block();
    if (this.#take('elseif')) return { kind: 'if', condition, then, otherwise: [this.#within(() => this.#if())] };
    const otherwise = this.#take('else') ? this.#block() : [];
    this.#expect('end');
    return { kind: 'if', condition, then, otherwise };
  }

  #for(line: number): Statement {
    const names = this.#list(() => this.#name());
    if (names.length === 1 && this.#take('=')) {
      const range = this.#expressions();
      if (range.length < 2 || range.length > 3) throw scriptError(line, "'for' takes two or three numbers");
      return { kind: 'count', name: names[0]!, range, body: this.#body(), line };
    }
    this.#expect('in');
    const of = this.#expression();
    if (of.kind !== 'call' || !/^i?pairs$/.test(of.name) || of.args.length !== 1)
      throw scriptError(line, "'for ... in' goes through ipairs(...) or pairs(...)");
    return { kind: 'each', names, of, body: this.#body() };
  }

  #expressions(): Expression[] {
    return this.#list(() => this.#expression());
  }

  #expression(above: number = 0): Expression {
    return this.#within(() => {
      let left = this.#operand();
      for (let length = 0; ; length++) {
        const { text: operator, line, kind } = this.#word;
        const binding = kind === 'sign' || kind === 'keyword' ? BINDING[operator] : undefined;
        if (binding === undefined || binding[0] <= above) return left;
        if (length > DEPTH_MAX) throw scriptError(line, `more than ${DEPTH_MAX} operators in a row`);
        this.#at += 1;
        left = { kind: 'binary', operator, left, right: this.#expression(binding[1]), line };
      }
    });
  }

  #operand(): Expression {
    const { kind, text, line } = this.#word;
    if (['not', '-', '#'].some((operator) => this.#take(operator)))
      return { kind: 'unary', operator: text, operand: this.#expression(UNARY_BINDING), line };
    if (kind === 'number' || kind === 'text' || (kind === 'keyword' && text in CONSTANTS)) {
      this.#at += 1;
      return { kind: 'constant', value: kind === 'number' ? Number(text) : kind === 'text' ? text : CONSTANTS[text] };
    }
    return this.#is('{') ? this.#table() : this.#suffixed();
  }

  #suffixed(): Expression {
    const { line } = this.#word;
    let found: Expression;
    if (this.#take('(')) {
      found = this.#expression();
      this.#expect(')');
      if (found.kind === 'call') found = { kind: 'first', of: found };
    } else found = { kind: 'name', name: this.#name() };
    for (let length = 0; ; length++) {
      if (length > DEPTH_MAX) throw scriptError(line, `more than ${DEPTH_MAX} levels`);
      if (this.#take('.')) found = { kind: 'index', of: found, at: { kind: 'constant', value: this.#name() }, line };
      else if (this.#take('[')) {
        found = { kind: 'index', of: found, at: this.#expression(), line };
        this.#expect(']');
      } else if (this.#is('(')) found = this.#call(found, line);
      else if (this.#is(':'))
        throw scriptError(line, 'there are no methods here: write string.sub(text, ...) for text:sub(...)');
      else return found;
    }
  }

  #call(callee: Expression, line: number): Call {
    this.#expect('(');
    const args = this.#is(')') ? [] : this.#expressions();
    this.#expect(')');
    return { kind: 'call', name: nameOfCallee(callee, line), args, line };
  }

  #table(): Expression {
    this.#expect('{');
    const items: Item[] = [];
    while (!this.#is('}')) {
      items.push(this.#item());
      if (!this.#take(',') && !this.#take(';')) break;
    }
    this.#expect('}');
    return { kind: 'table', items };
  }

  #item(): Item {
    const next = this.#words[this.#at + 1];
    let key: Expression | undefined;
    if (this.#take('[')) {
      key = this.#expression();
      this.#expect(']');
      this.#expect('=');
    } else if (this.#word.kind === 'name' && next?.kind === 'sign' && next.text === '=') {
      key = { kind: 'constant', value: this.#name() };
      this.#expect('=');
    }
    return { key, value: this.#expression() };
  }
}

function nameOfCallee(callee: Expression, line: number): string {
  if (callee.kind === 'name') return callee.name;
  if (callee.kind === 'index' && callee.of.kind === 'name' && callee.at.kind === 'constant')
    return `${callee.of.name}.${callee.at.value}`;
  throw scriptError(line, 'a function is called by its name, like redis.call(...)');
}

/** Runs a script, with an end to what it may take. */

import { VERSION, VERSION_NUMBER } from '../commands/version.ts';
import { formatNumber } from '../resp/format-number.ts';
import { ErrorReply } from '../resp/reply.ts';
import { scriptError } from './lexer.ts';
import { lengthOf, library, tableIn } from './library.ts';
import { binary, unary } from './operators.ts';
import type { Block, Call, Expression, Statement } from './syntax.ts';
import { isTrue, named, numberIn, type ScriptValue, Table, textIn } from './values.ts';

const STEPS_MAX = 20_000;
/** Of all texts that it makes, and tables that it copies. */
const BYTES_MAX = 16 * 1024 * 1024;

/** `redis.call`: throws what is refused. */
export type Ask = (args: readonly string[]) => Promise<ScriptValue>;

/** How a block ended before its last statement. */
type End = { readonly value: ScriptValue } | 'break' | undefined;

const UNPACK = /^(table\.)?unpack$/;
const isUnpack = (expression: Expression): expression is Call =>
  expression.kind === 'call' && UNPACK.test(expression.name);

class Scope {
  readonly #names: Map<string, ScriptValue> = new Map();
  readonly #outer: Scope | undefined;

  constructor(outer?: Scope) {
    this.#outer = outer;
  }

  /** Undefined: nobody has declared it. */
  of(name: string): Scope | undefined {
    return this.#names.has(name) ? this : this.#outer?.of(name);
  }
  get(name: string): ScriptValue {
    return this.#names.get(name);
  }
  set(name: string, value: ScriptValue): void {
    this.#names.set(name, value);
  }
}

export class Interpreter {
  readonly #ask: Ask;
  #steps = 0;
  #bytes = 0;

  constructor(ask: Ask) {
    this.#ask = ask;
  }

  async run(script: Block, given: Readonly<Record<string, readonly string[]>>): Promise<ScriptValue> {
    const scope = new Scope();
    const math = new Table();
    math.set('huge', Number.POSITIVE_INFINITY);
    math.set('pi', Math.PI);
    scope.set('math', math);
    const redis = new Table();
    for (const [level, name] of ['DEBUG', 'VERBOSE', 'NOTICE', 'WARNING'].entries()) redis.set(`LOG_${name}`, level);
    redis.set('REDIS_VERSION', VERSION);
    redis.set('REDIS_VERSION_NUM', VERSION_NUMBER);
    scope.set('redis', redis);
    for (const [name, texts] of Object.entries(given)) scope.set(name, Table.of(texts));
    const end = await this.#block(script, scope);
    return typeof end === 'object' ? end.value : undefined;
  }

  #step(line?: number): void {
    if (++this.#steps > STEPS_MAX)
      throw new ErrorReply(
        `ERR the script has taken ${STEPS_MAX} steps, and is not done${line === undefined ? '' : `: line ${line}`}`,
      );
  }

  async #block(block: Block, outer: Scope): Promise<End> {
    const scope = new Scope(outer);
    for (const statement of block) {
      const end = await this.#statement(statement, scope);
      if (end !== undefined) return end;
    }
    return undefined;
  }

  async #statement(statement: Statement, scope: Scope): Promise<End> {
    this.#step();
    switch (statement.kind) {
      case 'local': {
        const values = await this.#all(statement.values, scope);
        for (const [at, name] of statement.names.entries()) scope.set(name, values[at]);
        return undefined;
      }
      case 'assign':
        return this.#assign(statement, scope);
      case 'call':
        await this.#call(statement, scope);
        return undefined;
      case 'if':
        return this.#block(
          isTrue(await this.#value(statement.condition, scope)) ? statement.then : statement.otherwise,
          scope,
        );
      case 'while':
        return this.#repeat(statement.body, scope, async () => isTrue(await this.#value(statement.condition, scope)));
      case 'count':
        return this.#count(statement, scope);
      case 'each':
        return this.#each(statement, scope);
      case 'do':
        return this.#block(statement.body, scope);
      case 'return':
        return { value: (await this.#all(statement.values, scope))[0] };
      case 'break':
        return 'break';
    }
  }

  /** `next` says whether there is another round, and may name what it is about. */
  async #repeat(body: Block, outer: Scope, next: (round: Scope) => Promise<boolean>): Promise<End> {
    for (let round = new Scope(outer); await next(round); round = new Scope(outer)) {
      this.#step();
      const end = await this.#block(body, round);
      if (end === 'break') return undefined;
      if (end !== undefined) return end;
    }
    return undefined;
  }

  async #count({ name, range, body, line }: Extract<Statement, { kind: 'count' }>, scope: Scope): Promise<End> {
    const [from, to, step = 1] = (await this.#all(range, scope)).map((value) => numberIn(value, line));
    let at = from! - step;
    return this.#repeat(body, scope, async (round) => {
      at += step;
      round.set(name, at);
      return step < 0 ? at >= to! : at <= to!;
    });
  }

  async #each({ names, of, body }: Extract<Statement, { kind: 'each' }>, scope: Scope): Promise<End> {
    const table = tableIn(await this.#value(of.args[0]!, scope), of.line);
    // The table may change meanwhile.
    const keys = of.name === 'pairs' ? [...table.entries.keys()] : undefined;
    let at = 0;
    return this.#repeat(body, scope, async (round) => {
      while (keys !== undefined && at < keys.length && table.get(keys[at]) === undefined) at += 1;
      const key = keys === undefined ? ++at : keys[at++];
      const entry = table.get(key) === undefined ? undefined : [key, table.get(key)];
      for (const [place, name] of names.entries()) round.set(name, entry?.[place]);
      return entry !== undefined;
    });
  }

  async #assign({ targets, values }: Extract<Statement, { kind: 'assign' }>, scope: Scope): Promise<End> {
    // Where it all goes is known before anything changes.
    const places: (readonly [Table, ScriptValue] | undefined)[] = [];
    for (const target of targets)
      places.push(
        target.kind === 'index'
          ? [tableIn(await this.#value(target.of, scope), target.line), await this.#value(target.at, scope)]
          : undefined,
      );
    const found = await this.#all(values, scope);
    for (const [at, target] of targets.entries()) {
      const value = found[at];
      if (target.kind === 'name') {
        const owner = scope.of(target.name);
        if (owner === undefined)
          throw new ErrorReply(
            `ERR the script changes '${target.name}', which it has not declared: write local ${target.name} = ...`,
          );
        owner.set(target.name, value);
      } else if (target.kind === 'index') {
        const [table, key] = places[at]!;
        if (key === undefined) throw scriptError(target.line, 'a table has nothing under nil');
        table.set(key, value);
      }
    }
    return undefined;
  }

  /** `unpack`, when it is the last, gives several. */
  async #all(expressions: readonly Expression[], scope: Scope): Promise<ScriptValue[]> {
    const values: ScriptValue[] = [];
    for (const [at, expression] of expressions.entries()) {
      if (at === expressions.length - 1 && isUnpack(expression))
        return [...values, ...(await this.#unpack(expression, scope))];
      values.push(await this.#value(expression, scope));
    }
    return values;
  }

  async #unpack({ args, line }: Call, scope: Scope): Promise<ScriptValue[]> {
    const [given, from = 1, to] = await this.#all(args, scope);
    const table = tableIn(given, line);
    if (args.length === 1) {
      const length = lengthOf(table);
      // One step may copy them all.
      this.#spend(8 * length);
      return Array.from({ length }, (_, at) => table.get(at + 1));
    }
    const values: ScriptValue[] = [];
    for (let at = numberIn(from, line), last = numberIn(to ?? lengthOf(table), line); at <= last; at++) {
      this.#step(line);
      values.push(table.get(at));
    }
    return values;
  }

  async #value(expression: Expression, scope: Scope): Promise<ScriptValue> {
    this.#step();
    switch (expression.kind) {
      case 'constant':
        return expression.value;
      case 'name':
        return this.#named(expression.name, scope);
      case 'first':
        return this.#value(expression.of, scope);
      case 'index': {
        const [of, at] = [await this.#value(expression.of, scope), await this.#value(expression.at, scope)];
        // As in `reply.err`, of whatever `redis.pcall` has given.
        return typeof of === 'string' ? undefined : tableIn(of, expression.line).get(at);
      }
      case 'call':
        return this.#call(expression, scope);
      case 'table':
        return this.#table(expression, scope);
      case 'unary':
        return unary(expression.operator, await this.#value(expression.operand, scope), expression.line);
      case 'binary': {
        const { operator, line } = expression;
        const left = await this.#value(expression.left, scope);
        if (operator === 'and' ? !isTrue(left) : operator === 'or' && isTrue(left)) return left;
        const right = await this.#value(expression.right, scope);
        return operator === '..'
          ? this.#joined(textIn(left, line), textIn(right, line))
          : binary(operator, left, right, line);
      }
    }
  }

  #named(name: string, scope: Scope): ScriptValue {
    const owner = scope.of(name);
    if (owner === undefined) throw new ErrorReply(`ERR the script reads '${name}', which it has not declared`);
    return owner.get(name);
  }

  #joined(left: string, right: string): string {
    this.#spend(left.length + right.length);
    return left + right;
  }

  #spend(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > BYTES_MAX) throw new ErrorReply('ERR the script makes tables and texts of more than 16 MB');
  }

  async #table({ items }: Extract<Expression, { kind: 'table' }>, scope: Scope): Promise<Table> {
    const table = new Table();
    let count = 0;
    for (const [at, { key, value }] of items.entries()) {
      if (key === undefined && at === items.length - 1 && isUnpack(value)) {
        for (const each of await this.#unpack(value, scope)) table.set(++count, each);
        break;
      }
      const name = key === undefined ? ++count : await this.#value(key, scope);
      if (name !== undefined) table.set(name, await this.#value(value, scope));
    }
    table.places = count;
    return table;
  }

  async #call(call: Call, scope: Scope): Promise<ScriptValue> {
    const { name, args, line } = call;
    if (UNPACK.test(name)) return (await this.#unpack(call, scope))[0];
    const given = await this.#all(args, scope);
    if (name === 'redis.call' || name === 'redis.pcall') {
      const ask = async (): Promise<ScriptValue> =>
        this.#ask(given.map((arg) => (typeof arg === 'number' ? formatNumber(arg) : textIn(arg, line))));
      if (name === 'redis.call') return ask();
      return ask().catch((error: unknown) => {
        if (!(error instanceof ErrorReply)) throw error;
        return named('err', error.message);
      });
    }
    const work = library.get(name);
    if (work === undefined) throw scriptError(line, `there is no ${name}(...) here`);
    return work(given, line);
  }
}

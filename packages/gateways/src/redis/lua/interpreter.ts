/**
 * Runs a subset of Lua 5.1. Whatever the subset cannot reproduce exactly is an error, never a different result.
 * `docs/decisions/0021-own-lua-interpreter.md` explains why this is not an existing runtime.
 */
import { VERSION, VERSION_NUMBER } from '../commands/version.ts';
import { ErrorReply } from '../resp/reply.ts';
import { Budget } from './budget.ts';
import { scriptError } from './lexer.ts';
import { library } from './library.ts';
import { binary, unary } from './operators.ts';
import type { Block, Call, Expression, Statement } from './syntax.ts';
import { type ScriptValue, Table } from './table.ts';
import { expectNumber, expectTable, isTruthy, statusTable, toArgument } from './values.ts';

/** Runs a Redis command for `redis.call`, and charges its work to `budget`. Throws `ErrorReply` if it fails. */
export type CommandRunner = (words: readonly string[], budget: Budget) => Promise<ScriptValue>;

/** How a block was left early, if it was. */
type Exit = { readonly value: ScriptValue } | 'break' | undefined;
type StatementOf<K> = Extract<Statement, { kind: K }>;

/** The constants in the built-in tables. Functions can only be called, not used as values. */
const CONSTANTS: ReadonlyMap<string, ScriptValue> = new Map<string, ScriptValue>([
  ['math.huge', Number.POSITIVE_INFINITY],
  ['math.pi', Math.PI],
  ...['DEBUG', 'VERBOSE', 'NOTICE', 'WARNING'].map((name, level) => [`redis.LOG_${name}`, level] as const),
  ['redis.REDIS_VERSION', VERSION],
  ['redis.REDIS_VERSION_NUM', VERSION_NUMBER],
]);
/** Indexing a string looks the name up in Lua's `string` library. */
const STRING_METHOD = /^(byte|char|dump|find|format|gfind|gmatch|gsub|len|lower|match|rep|reverse|sub|upper)$/;
/** A constructor stores its list items in groups of this size, after the keyed items between them. */
const ITEMS_PER_FLUSH = 50;

class Scope {
  readonly variables: Map<string, ScriptValue> = new Map();
  readonly #outer: Scope | undefined;

  constructor(outer?: Scope) {
    this.#outer = outer;
  }

  /** Returns the innermost scope that declares `name`. */
  find(name: string): Scope | undefined {
    return this.variables.has(name) ? this : this.#outer?.find(name);
  }
}

export class Interpreter {
  readonly #runCommand: CommandRunner;
  readonly #budget: Budget = new Budget();
  readonly #globals: Map<string, Table> = new Map();

  constructor(runCommand: CommandRunner) {
    this.#runCommand = runCommand;
  }

  /** Runs a script with the given global arrays, and returns its first result. */
  async run(script: Block, globals: Readonly<Record<string, readonly string[]>>): Promise<ScriptValue> {
    for (const [name, items] of Object.entries(globals)) this.#globals.set(name, Table.of(items));
    const exit = await this.#block(script, new Scope());
    return typeof exit === 'object' ? exit.value : undefined;
  }

  async #block(block: Block, outer: Scope): Promise<Exit> {
    const scope = new Scope(outer);
    for (const statement of block) {
      const exit = await this.#statement(statement, scope);
      if (exit !== undefined) return exit;
    }
    return undefined;
  }

  async #statement(statement: Statement, scope: Scope): Promise<Exit> {
    this.#budget.step();
    switch (statement.kind) {
      case 'local': {
        const values = await this.#list(statement.values, scope);
        this.#budget.spendEntries(statement.names.length);
        for (const [at, name] of statement.names.entries()) scope.variables.set(name, values[at]);
        return undefined;
      }
      case 'assign':
        return this.#assign(statement, scope);
      case 'call':
        await this.#call(statement, scope);
        return undefined;
      case 'if': {
        const isTrue = isTruthy(await this.#evaluate(statement.condition, scope));
        return this.#block(isTrue ? statement.then : statement.otherwise, scope);
      }
      case 'while':
        return this.#loop(statement.body, scope, async () =>
          isTruthy(await this.#evaluate(statement.condition, scope)),
        );
      case 'numeric-for':
        return this.#numericFor(statement, scope);
      case 'generic-for':
        return this.#genericFor(statement, scope);
      case 'do':
        return this.#block(statement.body, scope);
      case 'return':
        return { value: (await this.#list(statement.values, scope))[0] };
      case 'break':
        return 'break';
    }
  }

  /** `next` returns whether there is another iteration, and declares its variables. */
  async #loop(body: Block, outer: Scope, next: (iteration: Scope) => Promise<boolean> | boolean): Promise<Exit> {
    for (let iteration = new Scope(outer); await next(iteration); iteration = new Scope(outer)) {
      this.#budget.step();
      const exit = await this.#block(body, iteration);
      if (exit !== undefined) return exit === 'break' ? undefined : exit;
    }
    return undefined;
  }

  async #numericFor({ name, range, body, line }: StatementOf<'numeric-for'>, scope: Scope): Promise<Exit> {
    const numbers: number[] = [];
    for (const each of range) numbers.push(expectNumber(this.#budget.scan(await this.#evaluate(each, scope)), line));
    const [first, last, step = 1] = numbers as [number, number, number?];
    // Lua also subtracts first, which matters for rounding.
    let index = first - step;
    return this.#loop(body, scope, (iteration) => {
      index += step;
      iteration.variables.set(name, index);
      return step > 0 ? index <= last : index >= last;
    });
  }

  async #genericFor({ names, iterator, body }: StatementOf<'generic-for'>, scope: Scope): Promise<Exit> {
    checkNotShadowed(iterator, scope);
    const table = expectTable(await this.#evaluate(iterator.args[0]!, scope), iterator.line);
    // The body may remove entries, so `pairs` works on a copy of the keys.
    const keys = iterator.name === 'pairs' ? table.keys : undefined;
    this.#budget.spendEntries(2 * (keys?.length ?? 0));
    let at = 0;
    return this.#loop(body, scope, (iteration) => {
      while (keys !== undefined && at < keys.length && table.get(keys[at]) === undefined) at += 1;
      const key = keys === undefined ? ++at : keys[at++];
      const entry = [key, table.get(key)];
      this.#budget.spendEntries(names.length);
      for (const [position, name] of names.entries()) iteration.variables.set(name, entry[position]);
      return entry[1] !== undefined;
    });
  }

  async #assign({ targets, values }: StatementOf<'assign'>, scope: Scope): Promise<undefined> {
    // Lua evaluates all targets and values first, and then assigns from right to left.
    const setters: ((value: ScriptValue) => unknown)[] = [];
    for (const target of targets) {
      if (target.kind === 'index') {
        const table = expectTable(await this.#evaluate(target.object, scope), target.line);
        const key = await this.#evaluate(target.key, scope);
        setters.push((value) => this.#store(table, key, value, target.line));
      } else if (target.kind === 'name') {
        const { name } = target;
        const owner = scope.find(name);
        if (owner === undefined)
          throw new ErrorReply(`ERR the script assigns to the global '${name}': declare it with local`);
        setters.push((value) => owner.variables.set(name, value));
      }
    }
    this.#budget.spendEntries(setters.length);
    const results = await this.#list(values, scope);
    for (let at = setters.length - 1; at >= 0; at--) setters[at]!(results[at]);
  }

  #store(table: Table, key: ScriptValue, value: ScriptValue, line: number): void {
    if (key === undefined || Number.isNaN(key)) throw scriptError(line, `table index is ${key ?? 'nil'}`);
    table.set(this.#budget.scan(key), value);
  }

  /** Evaluates a list of expressions. A call in the last position contributes all its results. */
  async #list(expressions: readonly Expression[], scope: Scope): Promise<ScriptValue[]> {
    const values: ScriptValue[] = [];
    for (const [at, expression] of expressions.entries()) {
      if (at < expressions.length - 1 || expression.kind !== 'call')
        values.push(await this.#evaluate(expression, scope));
      else {
        this.#budget.step();
        values.push(...(await this.#call(expression, scope)));
      }
    }
    return values;
  }

  async #evaluate(expression: Expression, scope: Scope): Promise<ScriptValue> {
    this.#budget.step();
    switch (expression.kind) {
      case 'constant':
        return expression.value;
      case 'name':
        return this.#variable(expression.name, scope);
      case 'parenthesised':
        return this.#evaluate(expression.call, scope);
      case 'index':
        return this.#index(expression, scope);
      case 'call':
        return (await this.#call(expression, scope))[0];
      case 'table':
        return this.#construct(expression, scope);
      case 'unary': {
        const operand = await this.#evaluate(expression.operand, scope);
        return unary(
          expression.operator,
          expression.operator === '-' ? this.#budget.scan(operand) : operand,
          expression.line,
        );
      }
      case 'binary': {
        const { operator, line } = expression;
        const left = await this.#evaluate(expression.left, scope);
        if (operator === 'and' || operator === 'or')
          return isTruthy(left) === (operator === 'or') ? left : this.#evaluate(expression.right, scope);
        const right = await this.#evaluate(expression.right, scope);
        const isEquality = operator === '==' || operator === '~=';
        // Strings of different lengths are unequal without being scanned.
        if (!isEquality || (typeof left === 'string' && typeof right === 'string' && left.length === right.length))
          for (const operand of [left, right]) this.#budget.scan(operand);
        return binary(operator, left, right, line);
      }
    }
  }

  #variable(name: string, scope: Scope): ScriptValue {
    const owner = scope.find(name);
    if (owner !== undefined) return owner.variables.get(name);
    const global = this.#globals.get(name);
    if (global === undefined) throw new ErrorReply(`ERR the script reads the global '${name}', which is not available`);
    return global;
  }

  async #index({ object, key, line }: Extract<Expression, { kind: 'index' }>, scope: Scope): Promise<ScriptValue> {
    if (object.kind === 'name' && /^(math|redis)$/.test(object.name) && scope.find(object.name) === undefined) {
      const name = `${object.name}.${String(await this.#evaluate(key, scope)).slice(0, 50)}`;
      if (!CONSTANTS.has(name)) throw scriptError(line, `${name} is not supported as a value`);
      return CONSTANTS.get(name);
    }
    const [indexed, index] = [await this.#evaluate(object, scope), this.#budget.scan(await this.#evaluate(key, scope))];
    if (typeof indexed !== 'string') return expectTable(indexed, line).get(index);
    if (typeof index === 'string' && STRING_METHOD.test(index))
      throw scriptError(line, 'string methods are not supported');
    // Scripts read `reply.err` of any result of `redis.pcall`.
    return undefined;
  }

  async #construct({ items, line }: Extract<Expression, { kind: 'table' }>, scope: Scope): Promise<Table> {
    const list: ScriptValue[] = [];
    const keyed: [key: ScriptValue, value: ScriptValue, stored: number][] = [];
    for (const [at, { key, value }] of items.entries()) {
      const stored = list.length - (list.length % ITEMS_PER_FLUSH);
      if (key !== undefined) keyed.push([await this.#evaluate(key, scope), await this.#evaluate(value, scope), stored]);
      else if (at === items.length - 1) list.push(...(await this.#list([value], scope)));
      else list.push(await this.#evaluate(value, scope));
    }
    const table = Table.of(list);
    for (const [key, value, stored] of keyed) {
      const isOverwritten = Number.isInteger(key) && (key as number) > stored && (key as number) <= list.length;
      if (!isOverwritten) this.#store(table, key, value, line);
    }
    return table;
  }

  async #call(call: Call, scope: Scope): Promise<ScriptValue[]> {
    const { name, line } = call;
    checkNotShadowed(call, scope);
    const args = await this.#list(call.args, scope);
    if (name !== 'redis.call' && name !== 'redis.pcall') {
      const implementation = library.get(name);
      if (implementation === undefined) throw scriptError(line, `${name}() is not supported`);
      return implementation(args, line, this.#budget);
    }
    // `redis.pcall` catches an argument of the wrong type, but must not hide one that only this subset rejects.
    if (args.some(Number.isNaN)) throw scriptError(line, 'NaN cannot be converted to a string');
    try {
      const words = args.map((arg) => this.#budget.scan(toArgument(arg, line)));
      return [await this.#runCommand(words, this.#budget)];
    } catch (error) {
      if (name === 'redis.call' || !(error instanceof ErrorReply)) throw error;
      // Nor may it catch an exhausted budget.
      this.#budget.spend(0);
      return [statusTable('err', error.message)];
    }
  }
}

/** Calls are resolved by name, so a local variable of the same name would be ignored. */
function checkNotShadowed({ name, line }: Call, scope: Scope): void {
  const root = name.split('.', 1)[0]!;
  if (scope.find(root) !== undefined) throw scriptError(line, `cannot call the local variable '${root}'`);
}

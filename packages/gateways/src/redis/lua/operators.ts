import { scriptError } from './lexer.ts';
import { power } from './numbers.ts';
import { type ScriptValue, Table } from './table.ts';
import { expectNumber, expectString, isTruthy, typeOf } from './values.ts';

export function unary(operator: string, value: ScriptValue, line: number): ScriptValue {
  if (operator === 'not') return !isTruthy(value);
  if (operator === '-') return -expectNumber(value, line);
  if (typeof value === 'string' || value instanceof Table) return value.length;
  throw scriptError(line, `attempt to get length of a ${typeOf(value)} value`);
}

/** Applies any binary operator but `and` and `or`, which the interpreter evaluates lazily. */
export function binary(operator: string, left: ScriptValue, right: ScriptValue, line: number): ScriptValue {
  switch (operator) {
    case '..':
      return expectString(left, line) + expectString(right, line);
    case '==':
      return left === right;
    case '~=':
      return left !== right;
    case '<':
      return isLess(left, right, line);
    case '>':
      return isLess(right, left, line);
    case '<=':
      return isLess(left, right, line) || left === right;
    case '>=':
      return isLess(right, left, line) || left === right;
  }
  return arithmetic(operator, expectNumber(left, line), expectNumber(right, line));
}

function isLess(left: ScriptValue, right: ScriptValue, line: number): boolean {
  if (typeof left === 'number' && typeof right === 'number') return left < right;
  if (typeof left === 'string' && typeof right === 'string') return left < right;
  throw scriptError(line, `cannot compare ${typeOf(left)} with ${typeOf(right)}`);
}

function arithmetic(operator: string, left: number, right: number): number {
  switch (operator) {
    case '+':
      return left + right;
    case '-':
      return left - right;
    case '*':
      return left * right;
    case '/':
      return left / right;
    case '%':
      return left - Math.floor(left / right) * right;
    default:
      return power(left, right);
  }
}

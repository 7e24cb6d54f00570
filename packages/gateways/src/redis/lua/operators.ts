import { scriptError } from './lexer.ts';
import { lengthOf } from './library.ts';
import { isTrue, numberIn, type ScriptValue, Table, textIn, typeOf } from './values.ts';

export function unary(operator: string, value: ScriptValue, line: number): ScriptValue {
  if (operator === 'not') return !isTrue(value);
  if (operator === '-') return -numberIn(value, line);
  if (typeof value === 'number') throw scriptError(line, 'attempt to get length of a number value');
  return value instanceof Table ? lengthOf(value) : textIn(value, line).length;
}

export function binary(operator: string, left: ScriptValue, right: ScriptValue, line: number): ScriptValue {
  switch (operator) {
    case 'and':
    case 'or':
      return right;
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
  return computed(operator, numberIn(left, line), numberIn(right, line));
}

function isLess(left: ScriptValue, right: ScriptValue, line: number): boolean {
  if (typeof left === 'number' && typeof right === 'number') return left < right;
  if (typeof left === 'string' && typeof right === 'string') return left < right;
  throw scriptError(line, `cannot compare ${typeOf(left)} with ${typeOf(right)}`);
}

function computed(operator: string, left: number, right: number): number {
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
      return left ** right;
  }
}

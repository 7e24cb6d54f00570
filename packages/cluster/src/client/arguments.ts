/**
 * Argument checks. They throw `invalid-request` with the argument's name, which is clearer than a later encoding error.
 */
import { type KnownNames, objectionToOptions } from '@quorate/patterns/base';
import { CoreError } from '../protocol/errors.ts';
import { isLeaseId } from '../protocol/lease-id.ts';

/** Requires a safe integer of at least `least`. */
export function wholeNumber(name: string, value: number, least: number = Number.MIN_SAFE_INTEGER): number {
  if (Number.isSafeInteger(value) && value >= least) return value;
  const range = least === Number.MIN_SAFE_INTEGER ? '' : ` of ${least} or more`;
  throw invalidArgument(`${name} must be a whole number${range}, not ${describeValue(value)}`);
}

/** Requires a lease id. A non-integer is valid if it represents a 64-bit id: see `leaseIdOf`. */
export function leaseId(name: string, value: number): number {
  return typeof value === 'number' && isLeaseId(value) ? value : wholeNumber(name, value, 0);
}

/** Requires a number of at least `least`. Infinity is allowed. */
export function atLeast(name: string, value: number, least: number): number {
  if (typeof value === 'number' && value >= least) return value;
  throw invalidArgument(`${name} must be a number of ${least} or more, not ${describeValue(value)}`);
}

export function text(name: string, value: string): string {
  if (typeof value === 'string') return value;
  throw invalidArgument(`${name} must be text, not ${describeValue(value)}`);
}

export function oneOf<T extends string>(name: string, value: T, known: readonly T[]): T {
  if (known.includes(value)) return value;
  throw invalidArgument(`${name} must be one of ${known.join(', ')}, not ${describeValue(value)}`);
}

export function list<T>(name: string, value: readonly T[]): readonly T[] {
  if (Array.isArray(value)) return value;
  throw invalidArgument(`${name} must be a list, not ${describeValue(value)}`);
}

export function invalidArgument(message: string): CoreError {
  return new CoreError('invalid-request', message);
}

/** Describes a value for an error message, without the contents of anything that may be large or secret. */
export function describeValue(value: unknown): string {
  if (typeof value === 'string') return value.length > 40 ? 'a text' : JSON.stringify(value);
  if (typeof value === 'function') return 'a function';
  if (typeof value !== 'object' || value === null) return String(value);
  if (value instanceof Promise) return 'a promise';
  return Array.isArray(value) ? 'an array' : 'an object';
}

/** Refuses an unknown option of a function. */
export function checkOptions(call: string, options: object | undefined, known: KnownNames): void {
  const objection = objectionToOptions(options ?? undefined, known);
  if (objection !== undefined) throw invalidArgument(`${call}: ${objection}`);
}

/** The one form in which a failure is stored, logged or sent to another process. */
import { fieldOf, reasonOf } from '@quorate/patterns/base';
import { nameOf, truncate } from './engine-error.ts';

/** A thrown value as plain JSON of at most 8 KiB. Longer texts end with `…`, and further causes are left out. */
export interface ErrorDetails {
  /** The class name, such as `TypeError`. */
  readonly name: string;
  /** The error's own message, without those of its causes. */
  readonly message: string;
  /** The error's `code`, if it is a string or a number. */
  readonly code?: string | number;
  /** The stack trace, from the process that threw the error. */
  readonly stack?: string;
  /** The error's `cause`. */
  readonly cause?: ErrorDetails;
  /** The first errors of an `AggregateError`, or both of a `SuppressedError`. */
  readonly errors?: readonly ErrorDetails[];
}

/** The size limit of `JSON.stringify(details)` in UTF-8. */
export const ERROR_DETAILS_MAX_BYTES = 8192;

/** The number of errors in one description, including its causes. It also ends a cycle of causes. */
const ERRORS_MAX = 8;
const AGGREGATED_MAX = 3;
const TEXT_MAX_LENGTH = 2000;
const LABEL_MAX_LENGTH = 100;

/** Describes any thrown value. Never throws. The texts contain no NUL and no lone surrogate, which databases reject. */
export function errorDetailsOf(error: unknown): ErrorDetails {
  for (let length = TEXT_MAX_LENGTH; ; length = Math.floor(length * 0.7)) {
    const details = describe(error, length, new Set());
    if (new TextEncoder().encode(JSON.stringify(details)).length <= ERROR_DETAILS_MAX_BYTES) return details;
  }
}

/** Reads stored details, as JSON text or already parsed. Returns undefined if they are missing or malformed. */
export function parseErrorDetails(stored: unknown): ErrorDetails | undefined {
  try {
    const value: unknown = typeof stored === 'string' ? JSON.parse(stored) : stored;
    const isValid = typeof fieldOf(value, 'name') === 'string' && typeof fieldOf(value, 'message') === 'string';
    return isValid ? errorDetailsOf(value) : undefined;
  } catch {
    return undefined;
  }
}

/** Rebuilds an error with the original's name, code, stack and causes. It is not an instance of the original class. */
export function errorFromDetails({ name, message, code, stack, cause, errors }: ErrorDetails): Error {
  const options = cause && { cause: errorFromDetails(cause) };
  const error = errors
    ? new AggregateError(errors.map(errorFromDetails), message, options)
    : new Error(message, options);
  // Not enumerable, as in any error, so that a framework that serialises the error sends no stack to its client.
  const hidden = (value: string): PropertyDescriptor => ({ value, writable: true, configurable: true });
  Object.defineProperties(error, { name: hidden(name), stack: hidden(stack ?? `${name}: ${message}`) });
  return code === undefined ? error : Object.assign(error, { code });
}

/** Formats details for a log, a terminal or a page: the stack, followed by those of the causes. */
export function formatErrorDetails({ name, message, code, stack = '', cause, errors = [] }: ErrorDetails): string {
  const heading = `${name}${code === undefined ? '' : ` [${code}]`}: ${message}`;
  const frames = stack.split('\n').filter((line) => /^\s+at |@.*:\d+$/.test(line));
  const causes = [...errors, ...(cause ? [cause] : [])].map((each) => `Caused by ${formatErrorDetails(each)}`);
  return [heading, ...frames, ...causes].join('\n');
}

function describe(error: unknown, length: number, seen: Set<unknown>): ErrorDetails {
  seen.add(error);
  const nested = (inner: unknown): ErrorDetails[] =>
    inner === undefined || inner === null || seen.has(inner) || seen.size >= ERRORS_MAX
      ? []
      : [describe(inner, length, seen)];
  const label = (text: string): string => storable(text, Math.min(length, LABEL_MAX_LENGTH));
  const [message, code, stack] = ['message', 'code', 'stack'].map((field) => fieldOf(error, field));
  const text = typeof message === 'string' ? message : reasonOf(error, 0);
  const [cause] = nested(fieldOf(error, 'cause'));
  const errors = aggregatedBy(error).flatMap(nested);
  const shortText = storable(text, length);
  return {
    name: label(classNameOf(error)),
    message: shortText,
    ...(typeof code === 'string' && { code: label(code) }),
    ...(Number.isFinite(code) && { code: code as number }),
    ...(typeof stack === 'string' && { stack: storable(withShortMessage(stack, text, length), 2 * length) }),
    ...(cause && { cause }),
    ...(errors.length > 0 && { errors }),
  };
}

/** A stack begins with the message, and a long one must not displace the frames. */
function withShortMessage(stack: string, message: string, length: number): string {
  return message.length > length / 4 ? stack.replace(message, () => storable(message, Math.floor(length / 4))) : stack;
}

/** A subclass that does not set `name` inherits `Error`. */
function classNameOf(error: unknown): string {
  const name = nameOf(error);
  const className = fieldOf(fieldOf(error, 'constructor'), 'name');
  const isSubclass = name === 'Error' && typeof fieldOf(error, 'stack') === 'string';
  return isSubclass && typeof className === 'string' && !['', 'Object'].includes(className) ? className : name;
}

function aggregatedBy(error: unknown): unknown[] {
  if (nameOf(error) === 'SuppressedError' && fieldOf(error, 'errors') === undefined)
    return [fieldOf(error, 'suppressed'), fieldOf(error, 'error')];
  const errors = fieldOf(error, 'errors');
  try {
    return Array.isArray(errors) ? errors.slice(0, AGGREGATED_MAX) : [];
  } catch {
    // A revoked proxy.
    return [];
  }
}

function storable(text: string, length: number): string {
  const short = text.length > length ? `${truncate(text, Math.max(0, length - 1))}…` : text;
  return short.replace(/[\0\p{Surrogate}]/gu, '\uFFFD');
}

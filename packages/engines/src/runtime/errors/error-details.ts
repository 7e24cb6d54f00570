/** The one form in which a failure is stored, logged or sent to another process. */
import { fieldOf, isPlain, reasonOf } from '@quorate/patterns/base';
import { isPlainJson } from '../values/plain-json.ts';
import { isInstance, nameOf, truncate } from './engine-error.ts';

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
  /** The error's other own properties that are plain JSON, such as `status`. Large ones are left out. */
  readonly fields?: Readonly<Record<string, unknown>>;
}

/** The size limit of `JSON.stringify(details)` in UTF-8. */
export const ERROR_DETAILS_MAX_BYTES = 8192;

/** The number of errors in one description, including its causes. It also ends a cycle of causes. */
const ERRORS_MAX = 8;
const AGGREGATED_MAX = 3;
const TEXT_MAX_LENGTH = 2000;
const LABEL_MAX_LENGTH = 100;
const FIELD_DEPTH_MAX = 20;
/** These have a place of their own in the details. */
const DESCRIBED = new Set(['name', 'message', 'stack', 'cause', 'code', 'errors']);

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

/** Rebuilds an error with the original's name, code, fields, stack and causes, but not with its class. */
export function errorFromDetails({ name, message, code, stack, cause, errors, fields }: ErrorDetails): Error {
  const options = cause && { cause: errorFromDetails(cause) };
  const error = errors
    ? new AggregateError(errors.map(errorFromDetails), message, options)
    : new Error(message, options);
  // Not enumerable, as in any error, so that a framework that serialises the error sends no stack to its client.
  const hidden = (value: string): PropertyDescriptor => ({ value, writable: true, configurable: true });
  Object.defineProperties(error, { name: hidden(name), stack: hidden(stack ?? `${name}: ${message}`) });
  // Defined instead of assigned, because one may be called `__proto__`.
  Object.defineProperties(error, Object.getOwnPropertyDescriptors(structuredClone(fields ?? {})));
  return code === undefined ? error : Object.assign(error, { code });
}

/** Formats details for a log, a terminal or a page: the stack, followed by those of the causes. */
export function formatErrorDetails(
  { name, message, code, stack = '', cause, errors = [] }: ErrorDetails,
  escapeLine: (line: string) => string = String,
): string {
  const heading = `${name}${code === undefined ? '' : ` [${code}]`}: ${message}`;
  // The stack begins with the message, whose lines may look like frames.
  const frames = (message.includes('\n') ? stack.replace(message, '') : stack)
    .split('\n')
    .filter((line) => /^\s+at |@.*:\d+$/.test(line));
  const causes = [...errors, ...(cause ? [cause] : [])].map(
    (each) => `Caused by ${formatErrorDetails(each, escapeLine)}`,
  );
  return [...[heading, ...frames].map(escapeLine), ...causes].join('\n');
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
  const fields = fieldsOf(error, length);
  return {
    name: label(classNameOf(error)),
    message: shortText,
    ...(typeof code === 'string' && { code: label(code) }),
    ...(Number.isFinite(code) && { code: code as number }),
    ...(typeof stack === 'string' && { stack: storable(withShortMessage(stack, text, length), 2 * length) }),
    ...(cause && { cause }),
    ...(errors.length > 0 && { errors }),
    ...(fields && { fields }),
  };
}

/** Copies the fields that fit in `length` characters, the shortest first, so that a large one displaces no `status`. */
function fieldsOf(error: unknown, length: number): Record<string, unknown> | undefined {
  const texts = new Map<string, string>();
  try {
    if (typeof error !== 'object' || error === null || Array.isArray(error) || ArrayBuffer.isView(error))
      return undefined;
    const source = isDetails(error) ? error.fields : error;
    for (const name of Object.keys(source)) {
      const value = fieldOf(source, name);
      if (!DESCRIBED.has(name) && isPlainJson(value, length, FIELD_DEPTH_MAX))
        texts.set(name, `${JSON.stringify(name)}:${JSON.stringify(value)}`);
    }
  } catch {
    // A proxy or a nested getter has thrown. The fields before it are kept.
  }
  let left = length;
  for (const [name, text] of [...texts].sort(([, a], [, b]) => a.length - b.length)) {
    left -= text.length;
    if (left < 0) texts.delete(name);
  }
  return texts.size === 0 ? undefined : JSON.parse(`{${[...texts.values()]}}`);
}

/** Describing details again returns the same details. */
function isDetails(error: object): error is ErrorDetails & { readonly fields: object } {
  return isPlain(error) && typeof error['name'] === 'string' && isPlain(error['fields']);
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

/** Cron jobs store an error with every run, so its text is truncated to this many characters. */
const ERROR_LENGTH_MAX = 500;

/** Returns the name and the reason of an error as one short text. */
export function errorText(error: unknown): string {
  const text = isInstance(Error, error) ? `${nameOf(error)}: ${reasonOf(error)}` : reasonOf(error);
  return text.length > ERROR_LENGTH_MAX ? `${truncate(text, ERROR_LENGTH_MAX)}…` : text;
}

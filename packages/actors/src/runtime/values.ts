/** Serialises state, arguments and results. Only values that JSON preserves are accepted. */
import { EngineError } from '@quorate/engines';
import { invalid } from '@quorate/engines/internal';
import { isPlain } from '@quorate/patterns/base';

/** Deeper values are presumably circular. */
const DEPTH_MAX = 200;

/** Returns the path and description of the first part that JSON would change or drop. */
function faultIn(value: unknown, depth: number): [path: string, problem: string] | undefined {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return undefined;
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : ['', String(value)];
  if (typeof value !== 'object') return ['', value === undefined ? 'undefined' : `a ${typeof value}`];
  if (depth > DEPTH_MAX) throw new RangeError(`is circular, or nested more than ${DEPTH_MAX} levels deep`);
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) {
      const fault = faultIn(value[index], depth + 1);
      if (fault !== undefined) return [`[${index}]${fault[0]}`, fault[1]];
    }
    return undefined;
  }
  if (!isPlain(value)) return ['', `an instance of ${value.constructor?.name ?? 'a class'}`];
  for (const name in value) {
    const field = (value as Record<string, unknown>)[name];
    const fault = field === undefined ? undefined : faultIn(field, depth + 1);
    if (fault !== undefined) return [`.${name}${fault[0]}`, fault[1]];
  }
  return undefined;
}

/**
 * Returns the JSON of a value, or '' for undefined.
 *
 * @param what Names the value in an error. A function, because it is rarely needed.
 */
export function serialise(value: unknown, bytesMax: number, what: () => string): string {
  if (value === undefined) return '';
  let fault: ReturnType<typeof faultIn>;
  try {
    fault = faultIn(value, 0);
  } catch (error) {
    throw error instanceof RangeError ? invalid(`${what()} ${error.message}`) : error;
  }
  if (fault !== undefined) {
    const where = fault[0] === '' ? what() : `${fault[0].replace(/^\./, '')} in ${what()}`;
    throw invalid(
      `${where} is ${fault[1]}, which JSON does not preserve: use plain objects, arrays, strings and finite numbers`,
    );
  }
  const text = JSON.stringify(value);
  const json = toAscii(text);
  const sizeBytes = json.length <= bytesMax ? 0 : sizeOf(text, json);
  if (sizeBytes <= bytesMax) return json;
  const message = `${what()} has ${sizeBytes} bytes, but valueBytesMax is ${bytesMax}: store large data elsewhere`;
  throw new EngineError('refused', message, { reason: 'too-large' });
}

/** The size of a result of `serialise` as UTF-8, without the escapes that it is stored with. */
export const sizeInBytes = (json: string): number =>
  json.includes('\\u') ? sizeOf(JSON.stringify(JSON.parse(json)), json) : json.length;

/** The limit of a frame allows for escapes that triple the size. Only those of U+007F do more. */
const sizeOf = (text: string, escaped: string): number =>
  Math.max(new TextEncoder().encode(text).length, Math.ceil(escaped.length / 3));

export const deserialise = (json: string): unknown => (json === '' ? undefined : JSON.parse(json));

/** A list with an undefined argument becomes an array-like object, because JSON would turn that argument into null. */
export const serialiseArguments = (list: readonly unknown[], bytesMax: number, what: () => string): string =>
  serialise(list.includes(undefined) ? { ...list, length: list.length } : list, bytesMax, what);

export function deserialiseArguments(json: string): unknown[] {
  const list = JSON.parse(json) as unknown[];
  return Array.isArray(list) ? list : Array.from(list);
}

/** Escapes JSON text, so that it can be stored in a database of any encoding. */
export const toAscii = (json: string): string =>
  json.replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);

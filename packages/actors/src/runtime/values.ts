/** Serialises state, arguments and results, in the format of all values. The codec is applied when a row is stored. */
import { EngineError } from '@quorate/engines';
import { byteLength, deserialise as fromText, serialise as toText } from '@quorate/engines/internal';

/**
 * Returns the text of a value, or '' for undefined. It refuses an instance with methods, which a state would keep only
 * until the actor is next loaded.
 */
export function serialise(value: unknown, bytesMax: number, what: string): string {
  if (value === undefined) return '';
  let text: string;
  try {
    // A value just past the limit is serialised, so that the error can report its size.
    text = toText(what, value, { maxBytes: 2 * bytesMax });
  } catch (error) {
    throw (error as EngineError).reason === 'too-large' ? tooLarge(what, `more than ${2 * bytesMax}`, bytesMax) : error;
  }
  const json = toAscii(text);
  const sizeBytes = json.length <= bytesMax ? 0 : sizeOf(text, json);
  if (sizeBytes > bytesMax) throw tooLarge(what, String(sizeBytes), bytesMax);
  return json;
}

function tooLarge(what: string, size: string, bytesMax: number): EngineError {
  const message = `${what} has ${size} bytes, but valueBytesMax is ${bytesMax}: store large data elsewhere`;
  return new EngineError('refused', message, { reason: 'too-large' });
}

/** The size of a result of `serialise` as UTF-8, without the escapes that it is stored with. */
export const sizeInBytes = (json: string): number =>
  json.includes('\\u') ? sizeOf(JSON.stringify(JSON.parse(json)), json) : json.length;

/** The limit of a frame allows for escapes that triple the size. Only those of U+007F do more. */
const sizeOf = (text: string, escaped: string): number => Math.max(byteLength(text), Math.ceil(escaped.length / 3));

export const deserialise = (json: string): unknown => (json === '' ? undefined : fromText(json));

/** A list with an undefined argument becomes an array-like object, which is still plain JSON. */
export const serialiseArguments = (list: readonly unknown[], bytesMax: number, what: string): string =>
  serialise(list.includes(undefined) ? { ...list, length: list.length } : list, bytesMax, what);

export function deserialiseArguments(json: string): unknown[] {
  const list = fromText(json) as unknown[];
  return Array.isArray(list) ? list : Array.from(list);
}

/** Escapes JSON text, so that it can be stored in a database of any encoding. */
export const toAscii = (json: string): string =>
  json.replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);

/**
 * Normalises a key to a string for hashing or sorting. Database ids are often numbers, and code that reads a key's
 * length and characters would treat all numbers as the same key. A number therefore becomes its decimal form, as on the
 * wire: 7 is the key '7'.
 *
 * @param what Names the argument in the error message.
 * @throws TypeError if the key is not a string, a finite number or a bigint.
 */
export function textKey(key: string, what: string = 'a key'): string {
  return typeof key === 'string' ? key : textOfOther(key, what);
}

function textOfOther(key: unknown, what: string): string {
  if (typeof key === 'bigint' || Number.isFinite(key)) return String(key);
  throw new TypeError(`${what} must be a string or a number, not ${describe(key)}`);
}

function describe(key: unknown): string {
  return typeof key === 'object' && key !== null ? 'an object' : String(key);
}

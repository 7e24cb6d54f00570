import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkName } from '../../runtime/validation/arguments.ts';

/** Converts numbers, URLs and arrays to text. Refuses other objects, because different ones would get the same text. */
export function textOfKey(cache: string, key: unknown): string {
  if (key === null || isMissing(key))
    throw invalid(`the key of cache ${cache} must be a string, not ${shown(key)}: every caller would share that entry`);
  const text = Array.isArray(key) ? JSON.stringify(partsOf(key)) : `${key}`;
  const isAmbiguous = key instanceof Date || (typeof key === 'object' && /\[object \w+\]/.test(text));
  if (isAmbiguous) throw invalid(`the key must be a string, not ${shown(key)}: convert it with JSON.stringify()`);
  // Bytes that are not valid UTF-8 all become the replacement character.
  if (text.includes('\ufffd') && [key].flat(Number.POSITIVE_INFINITY).some(ArrayBuffer.isView))
    throw invalid("the key must be a string, not bytes: convert it with toString('hex')");
  checkName(`${cache}/${text}`, 'the cache name and key together');
  return text;
}

const isMissing = (key: unknown): boolean =>
  Array.isArray(key) ? key.some(isMissing) : key === undefined || Number.isNaN(key);

const partsOf = (key: unknown): unknown =>
  Array.isArray(key) ? key.map(partsOf) : key instanceof Date ? key : `${key}`;

/** The loader receives the key in its original type, and the caller may modify that object before the loader runs. */
export function copyOfKey<K>(key: K): K {
  if (key instanceof Date) return new Date(key) as K;
  if (key instanceof URL) return new URL(key) as K;
  if (key instanceof URLSearchParams) return new URLSearchParams(key) as K;
  return Array.isArray(key) ? (key.map(copyOfKey) as K) : key;
}

/** The name of both the record and the lease of a key. */
export const recordName = (cache: string, keyText: string): string => `cache/${cache}/${keyText}`;

/** The name of a record that holds no value. It cannot collide, because no key's record has an empty cache name. */
export const auxiliaryName = (name: string): string => `cache//${name}`;

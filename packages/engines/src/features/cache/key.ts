import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkName } from '../../runtime/validation/arguments.ts';

/** Numbers and addresses count as what they are as text, lists as their parts. Other objects would be taken for each other. */
export function textOfKey(cache: string, key: unknown): string {
  const text = Array.isArray(key) ? JSON.stringify(partsOf(key)) : `${key}`;
  const isVague = key instanceof Date || (typeof key === 'object' && /\[object \w+\]/.test(text));
  if (isVague) throw invalid(`the key must be a string, not ${shown(key)}: convert it with JSON.stringify()`);
  // What bytes become that are no UTF-8.
  if (text.includes('\ufffd') && [key].flat(Number.POSITIVE_INFINITY).some(ArrayBuffer.isView))
    throw invalid("the key must be a string, not bytes: convert it with toString('hex')");
  checkName(`${cache}/${text}`, 'the cache name and key together');
  return text;
}

const partsOf = (key: unknown): unknown =>
  Array.isArray(key) ? key.map(partsOf) : key instanceof Date ? key : `${key}`;

/** For `load`, which gets the key as it was given: the caller may go on changing it. */
export function copyOfKey<K>(key: K): K {
  if (key instanceof Date) return new Date(key) as K;
  if (key instanceof URL) return new URL(key) as K;
  if (key instanceof URLSearchParams) return new URLSearchParams(key) as K;
  return Array.isArray(key) ? (key.map(copyOfKey) as K) : key;
}

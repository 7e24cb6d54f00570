/** Keys as operators read and type them, on the command line and in the audit log. */
import { isBytes } from '@quorate/patterns/base';
import type { KvKey, KvKeyPart } from './keys.ts';

const PATH_PART = /^[^\s/[\p{C}][^/\p{C}]*$/u;

/**
 * Formats a key of plain strings as a path, such as `accounts/ann`, and any other as a JSON array. Objects such as
 * `{"$bigint":"1"}` stand for the types that JSON lacks.
 */
export function formatKey(key: KvKey): string {
  const isPath = key.every((part) => typeof part === 'string' && PATH_PART.test(part));
  return isPath ? key.join('/') : JSON.stringify(key.map(jsonOf));
}

function jsonOf(part: KvKeyPart): unknown {
  if (typeof part === 'bigint') return { $bigint: String(part) };
  if (isBytes(part)) return { $bytes: part.toBase64() };
  if (Object.is(part, -0)) return { $number: '-0' };
  return typeof part === 'number' && !Number.isFinite(part) ? { $number: String(part) } : part;
}

/** Estimates how much of the heap a value occupies in V8. */
import { isPlain } from '../../base/index.ts';

const OBJECT_BYTES = 48;
const SLOT_BYTES = 16;
const STRING_BYTES = 16;
/** An instance often refers to objects that the whole process shares, such as a connection pool. */
const INSTANCE_DEPTH_MAX = 2;

/** A string needs two bytes per character unless all are Latin-1. */
const stringBytes = (text: string): number => STRING_BYTES + text.length * (/[^\0-\xff]/.test(text) ? 2 : 1);

/** Returns the approximate size in bytes, including that of binary data. Calls no getter, and never throws. O(size). */
export function heapSizeOf(value: unknown): number {
  const seen = new Set<object>();
  const pending: [part: object, instanceDepth: number][] = [];
  let sizeBytes = 0;
  const count = (part: unknown, instanceDepth: number): void => {
    sizeBytes += SLOT_BYTES + (typeof part === 'string' ? stringBytes(part) : 0);
    if (typeof part !== 'object' || part === null || seen.has(part)) return;
    seen.add(part);
    pending.push([part, instanceDepth]);
  };
  count(value, 0);
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const [part, depth] = next;
    sizeBytes += OBJECT_BYTES;
    try {
      if (ArrayBuffer.isView(part) || part instanceof ArrayBuffer) sizeBytes += part.byteLength;
      else if (Array.isArray(part) || part instanceof Set) for (const item of part) count(item, depth);
      else if (part instanceof Map) for (const entry of part) for (const item of entry) count(item, depth);
      else {
        const ownDepth = isPlain(part) ? depth : depth + 1;
        if (ownDepth > INSTANCE_DEPTH_MAX) continue;
        for (const name of Object.keys(part)) count(Object.getOwnPropertyDescriptor(part, name)?.value, ownDepth);
      }
    } catch {
      // A proxy has thrown.
    }
  }
  return sizeBytes;
}

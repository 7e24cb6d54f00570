import { binaryFromBytes } from '@quorate/patterns/base';

/** A range of keys as binary strings, the form that the state machine uses. */
export interface KeyRange {
  readonly low: string;
  /** The exclusive end, or `undefined` for no upper bound. Ignored if `single` is set. */
  readonly high: string | undefined;
  /** Whether the range is just the key `low`. */
  readonly single: boolean;
}

/** Converts a request's range. An absent or empty `rangeEnd` selects one key, and `[0]` all keys from `key` on. */
export function keyRange(key: Uint8Array, rangeEnd: Uint8Array | undefined): KeyRange {
  const low = binaryFromBytes(key);
  if (rangeEnd === undefined || rangeEnd.length === 0) return { low, high: undefined, single: true };
  const toEnd = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return { low, high: toEnd ? undefined : binaryFromBytes(rangeEnd), single: false };
}

export const ALL_KEYS: KeyRange = { low: '', high: undefined, single: false };

export function covers({ low, high, single }: KeyRange, key: string): boolean {
  return single ? key === low : key >= low && (high === undefined || key < high);
}

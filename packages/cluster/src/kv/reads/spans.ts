/** Key ranges as the API handles them. All keys here are binary strings. */
import { bytesFromBinary, objectionToNames, shownValue } from '@quorate/patterns/base';
import { type KvKey, packTuple } from '../encoding/keys.ts';
import { invalid } from '../errors.ts';
import type { KvScan, KvSpan, KvStoredEntry } from '../store.ts';

/**
 * A range of keys. `start` is inclusive and `end` is exclusive. A `prefix` selects the keys that extend it, but not the
 * prefix itself; `{ prefix: [] }` selects all keys.
 */
export type KvListSelector =
  | { readonly prefix: KvKey }
  | { readonly prefix: KvKey; readonly start: KvKey }
  | { readonly prefix: KvKey; readonly end: KvKey }
  | { readonly start: KvKey; readonly end: KvKey };

export interface Span {
  readonly start: string;
  readonly end: string;
}

export interface Scan extends Span {
  readonly limit: number;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
}

export type Page = readonly KvStoredEntry[];

/** What reads go to: the latest state, a snapshot, or a transaction with its own writes. */
export interface ReadSource {
  /** Reads single keys from one state. Each page has one entry or none. */
  get(keys: readonly string[]): Promise<readonly Page[]>;
  scan(scan: Scan): Promise<Page>;
  count(span: Span): Promise<number>;
}

/** The least key that is greater than `key`. */
export const successor = (key: string): string => `${key}\0`;

export const contains = ({ start, end }: Span, key: string): boolean => key >= start && key < end;

/** The part of a span that remains after a scan has returned `key`. */
export const spanAfter = ({ start, end }: Span, key: string, reverse: boolean): Span =>
  reverse ? { start, end: key } : { start: successor(key), end };

export const storeSpan = ({ start, end }: Span): KvSpan => ({
  start: bytesFromBinary(start),
  end: bytesFromBinary(end),
});

export const storeScan = ({ start, end, limit, reverse, keysOnly }: Scan): KvScan => ({
  start: bytesFromBinary(start),
  end: bytesFromBinary(end),
  limit,
  reverse,
  keysOnly,
});

export const pointScan = (key: string): KvScan =>
  storeScan({ start: key, end: successor(key), limit: 1, reverse: false, keysOnly: false });

const SELECTOR_FORMS = '{ prefix }, { prefix, start }, { prefix, end } or { start, end }';

export function spanOf(selector: KvListSelector): Span {
  if (typeof selector !== 'object' || selector === null || Array.isArray(selector))
    throw invalid(`a selector must be ${SELECTOR_FORMS}, not ${shownValue(selector)}`);
  const objection = objectionToNames(Object.keys(selector), ['prefix', 'start', 'end']);
  if (objection !== undefined) throw invalid(`selector: ${objection}`);
  const given = selector as { prefix?: KvKey; start?: KvKey; end?: KvKey };
  const [prefix, start, end] = [given.prefix, given.start, given.end].map((key) =>
    key === undefined ? key : packTuple(key),
  );
  if ((prefix === undefined) !== (start !== undefined && end !== undefined))
    throw invalid(`a selector must be ${SELECTOR_FORMS}`);
  if (prefix === undefined) {
    if (start! > end!) throw invalid('the start of the selector is greater than its end');
    return { start: start!, end: end! };
  }
  const whole = { start: successor(prefix), end: `${prefix}\xff` };
  const bound = start ?? end;
  if (bound !== undefined && !contains(whole, bound))
    throw invalid(`the ${start === undefined ? 'end' : 'start'} of the selector must extend its prefix`);
  return { start: start ?? whole.start, end: end ?? whole.end };
}

/** Sorts spans and joins those that overlap or touch. */
export function mergeSpans(spans: readonly Span[]): Span[] {
  const merged: Span[] = [];
  for (const span of spans.toSorted((a, b) => (a.start < b.start ? -1 : 1))) {
    const last = merged.at(-1);
    if (last === undefined || last.end < span.start) merged.push(span);
    else if (last.end < span.end) merged[merged.length - 1] = { start: last.start, end: span.end };
  }
  return merged;
}

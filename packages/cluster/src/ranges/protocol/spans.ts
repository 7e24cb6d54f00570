/** Keys are binary strings, with one byte per character, so that they compare natively and can key a `Map`. */
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { type Codec, struct } from './codec.ts';

/** The keys from `start` up to `end`, exclusive. As in etcd, an empty `end` selects only `start`. */
export interface Span {
  readonly start: string;
  readonly end: string;
}

/** Sorts after every key, because it is not a byte. */
export const KEY_END = '\u0100';
export const ALL_KEYS: Span = { start: '', end: KEY_END };
/** Contains no key, and overlaps no span. */
export const NO_KEYS: Span = { start: KEY_END, end: KEY_END };

/** The smallest key that is greater than `key`. */
export function keyAfter(key: string): string {
  return `${key}\0`;
}

/** The form in which reports show a key. */
export function hexOf(key: string): string {
  return bytesFromBinary(key).toHex();
}

export function keyOfHex(hex: string): string {
  return binaryFromBytes(Uint8Array.fromHex(hex));
}

export function isEmptySpan({ start, end }: Span): boolean {
  return end !== '' && start >= end;
}

export function containsKey({ start, end }: Span, key: string): boolean {
  return end === '' ? key === start : start <= key && key < end;
}

export function containsSpan(outer: Span, inner: Span): boolean {
  return containsKey(outer, inner.start) && inner.end <= outer.end;
}

export function overlaps(a: Span, b: Span): boolean {
  if (a.end === '') return containsKey(b, a.start);
  if (b.end === '') return containsKey(a, b.start);
  return a.start < b.end && b.start < a.end;
}

/** The part of `span` that lies within `outer`. They must overlap. */
export function clip(span: Span, outer: Span): Span {
  if (containsSpan(outer, span)) return span;
  const [startsBefore, endsAfter] = [span.start < outer.start, span.end > outer.end];
  return { start: startsBefore ? outer.start : span.start, end: endsAfter ? outer.end : span.end };
}

/** Adds an adjacent span. */
export function joinSpans(span: Span, added: Span): Span {
  if (isEmptySpan(span)) return { start: added.start, end: added.end };
  return added.start === span.end ? { start: span.start, end: added.end } : { start: added.start, end: span.end };
}

/** Removes a span that starts or ends where `span` does. */
export function cutSpan(span: Span, removed: Span): Span {
  if (removed.start !== span.start) return { start: span.start, end: removed.start };
  return removed.end === span.end ? NO_KEYS : { start: removed.end, end: span.end };
}

/** A boundary of a range, which may be `KEY_END`. */
export const boundCodec: Codec<string> = {
  write(writer, bound) {
    writer.boolean(bound === KEY_END);
    if (bound !== KEY_END) writer.binary(bound);
  },
  read: (reader) => (reader.boolean() ? KEY_END : reader.binary()),
};

export const spanCodec: Codec<Span> = {
  write(writer, { start, end }) {
    writer.binary(start);
    writer.binary(end);
  },
  read: (reader) => ({ start: reader.binary(), end: reader.binary() }),
};
export const boundsCodec: Codec<Span> = struct<Span>({ start: boundCodec, end: boundCodec });

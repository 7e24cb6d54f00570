/** Builds the values that views consist of. */
import type { ErrorDetails } from '@quorate/engines';
import { formatErrorDetails, toJsonText } from '@quorate/engines/internal';
import type { Badge, Block, Count, Link, Params, Tone, Value } from '../views.ts';

export const link = (text: string, to: Params): Link => ({ kind: 'link', text, to });

export const badge = (text: string, tone: Tone): Badge => ({ kind: 'badge', text, tone });

export const group = (...values: readonly Value[]): Value => ({ kind: 'group', values });

export const count = (count: number | undefined, tone?: Tone): Value =>
  count === undefined ? null : { kind: 'count', count, ...(tone && { tone }) };

/** A count that was read with the limit `max + 1`. */
export const capped = (count: number, max: number, tone?: Tone): Count => ({
  kind: 'count',
  count: Math.min(count, max),
  isCapped: count > max,
  ...(tone && { tone }),
});

export const exactTime = (at: Date | number): Value => ({ kind: 'time', atMs: Number(at), isExact: true });

export const notice = (text: string, tone: Tone, ...links: readonly Link[]): Block => ({
  kind: 'notice',
  text,
  tone,
  ...(links.length > 0 && { links }),
});

export const time = (at: Date | number | undefined): Value =>
  at === undefined ? null : { kind: 'time', atMs: Number(at) };

export const duration = (ms: number | undefined): Value => (ms === undefined ? null : { kind: 'duration', ms });

export const elapsed = (from: Date | undefined, to: Date | undefined): Value =>
  from === undefined || to === undefined ? null : duration(Math.max(0, Number(to) - Number(from)));

/** `abridged()` shortens long excerpts before a view is sent. */
export const errorExcerpt = (text: string | undefined): Value => (text === undefined ? null : { kind: 'error', text });

export const jsonExcerpt = (value: unknown): Value =>
  value === undefined ? null : { kind: 'code', text: toJsonText(value) };

/** Shows the stack and the causes, if they were recorded. An error that `isResolved` is not shown as an alarm. */
export function errorBlock(
  title: string,
  text: string | undefined,
  details?: ErrorDetails,
  isResolved = false,
): Block[] {
  if (text === undefined) return [];
  const block = { kind: 'text', text: details ? formatErrorDetails(details) : text } as const;
  return [isResolved ? { ...block, title: `${title} (resolved)` } : { ...block, title, tone: 'bad' }];
}

export const jsonBlock = (title: string, value: unknown): Block[] =>
  value === undefined ? [] : [{ kind: 'text', title, text: indented(toJsonText(value)) }];

/** Indentation grows with the square of the depth, so deeply nested values stay on one line. */
export function indented(compact: string): string {
  let depth = 0;
  let depthMax = 0;
  for (const [bracket] of compact.matchAll(/[[\]{}]/g)) {
    depth += bracket === '[' || bracket === '{' ? 1 : -1;
    depthMax = Math.max(depthMax, depth);
  }
  return depthMax > 32 ? compact : JSON.stringify(JSON.parse(compact), null, 2);
}

/** Formats a count with its noun: `1 job`, `1,200 jobs`. */
export const counted = (count: number, noun: string): string =>
  `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;

/**
 * Sections put whole values into their views. The long ones are shortened here, and the page requests the rest by its
 * digest, so that every value of every section can be read in full.
 */
import { createHash } from 'node:crypto';
import { notFound } from './section.ts';
import { indented } from './sections/values.ts';
import type { Excerpt, View } from './views.ts';

const SENT_LENGTH_MAX = 1000;

const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 32);

function isLong(value: unknown): value is Excerpt {
  const { kind, text = '' }: Partial<Excerpt> = Object(value);
  return (kind === 'code' || kind === 'error') && text.length > SENT_LENGTH_MAX;
}

function replaceLong(value: unknown, replace: (excerpt: Excerpt) => Excerpt): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (isLong(value)) return replace(value);
  if (Array.isArray(value)) return value.map((each) => replaceLong(each, replace));
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, replaceLong(each, replace)]));
}

export const abridged = (view: View): View =>
  replaceLong(view, ({ kind, text }) => ({
    kind,
    text: `${text.slice(0, SENT_LENGTH_MAX)}…`,
    digest: digestOf(text),
  })) as View;

export function fullText(view: View, digest: string): string {
  let found: Excerpt | undefined;
  replaceLong(view, (excerpt) => {
    if (digestOf(excerpt.text) === digest) found = excerpt;
    return excerpt;
  });
  if (found === undefined) throw notFound('This view no longer has the value. Only its beginning is shown.');
  try {
    return found.kind === 'code' && /^[[{]/.test(found.text) ? indented(found.text) : found.text;
  } catch {
    // It only begins like JSON.
    return found.text;
  }
}

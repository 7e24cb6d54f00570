/** The URL fragment of a cluster's page, such as `#keys&under=jobs/`. Its parameters are bytes. */
import { bytesOf, type Key } from './calls/key.ts';

export const VIEWS = ['members', 'keys', 'leases', 'watch', 'ranges', 'data', 'copy'] as const;
export type View = (typeof VIEWS)[number];

export interface Route {
  readonly view: View;
  /** The prefix of the keys to show. */
  readonly under: Key;
  /** The first key or lease of the current page of the list. */
  readonly from?: Key;
  /** The selected key or lease. */
  readonly open?: Key;
  /** The revision to show. Default: the latest. */
  readonly revision?: number;
}

const encoded = (key: Key): string =>
  key.replace(/[^\w.~/:-]/g, (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);

/** Decodes `%xx` escapes as bytes, and encodes characters that the user typed as UTF-8. */
const decoded = (text: string): Key =>
  text.replace(/%([\da-f]{2})|[^%]+|%/gi, (part, byte: string | undefined) =>
    byte === undefined ? bytesOf(part) : String.fromCharCode(Number.parseInt(byte, 16)),
  );

/** Returns the route that opens a key in its folder. */
export function routeToKey(key: Key): Route {
  return { view: 'keys', under: key.slice(0, key.lastIndexOf('/') + 1), open: key };
}

/** @param id In hexadecimal. */
export const hrefOfLease = (id: string): string => formatRoute({ view: 'leases', under: '', open: id });

export function formatRoute({ view, under, from, open, revision }: Route): string {
  const parts: string[] = [view];
  if (under !== '') parts.push(`under=${encoded(under)}`);
  if (from !== undefined) parts.push(`from=${encoded(from)}`);
  if (open !== undefined) parts.push(`open=${encoded(open)}`);
  if (revision !== undefined) parts.push(`revision=${revision}`);
  return `#${parts.join('&')}`;
}

/** Parses a URL fragment. Unknown parts are ignored. */
export function parseRoute(hash: string): Route {
  // A link in the view of a section has its parameters as a query.
  const fragment = /^#\w+\?/.test(hash) ? hash.replace('?', '&').replaceAll('+', '%20') : hash;
  const [first = '', ...parts] = fragment.replace(/^#/, '').split('&');
  const given = new Map(parts.map((part) => [part.slice(0, part.indexOf('=')), part.slice(part.indexOf('=') + 1)]));
  const [from, open, revision] = [given.get('from'), given.get('open'), Number(given.get('revision'))];
  return {
    view: VIEWS.find((view) => view === first) ?? 'members',
    under: decoded(given.get('under') ?? ''),
    ...(from === undefined ? {} : { from: decoded(from) }),
    ...(open === undefined ? {} : { open: decoded(open) }),
    ...(Number.isSafeInteger(revision) && revision > 0 ? { revision } : {}),
  };
}

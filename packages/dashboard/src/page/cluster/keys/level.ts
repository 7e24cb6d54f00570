/** Reads one page of one folder from `/keys`. */
import { post } from '../calls/calls.ts';
import { fromBase64, type Key, toBase64Url } from '../calls/key.ts';
import type { Route } from '../route.ts';

export interface KeyRow {
  readonly kind: 'key';
  readonly key: Key;
  readonly modRevision: number;
  readonly version: number;
  /** The lease id. Ids beyond the safe integer range are strings. */
  readonly lease: number | string;
}

export interface FolderRow {
  readonly kind: 'folder';
  readonly prefix: Key;
  /** The number of keys in the folder and its subfolders. */
  readonly count: number;
}

export interface Level {
  readonly revision: number;
  readonly count: number;
  readonly rows: readonly (KeyRow | FolderRow)[];
  /** The first key of the next page. */
  readonly next: Key | undefined;
}

export async function readLevel({ under, from, revision }: Route): Promise<Level> {
  const level = await post<Level & { readonly next: string | null }>('keys', {
    under: toBase64Url(under),
    ...(from === undefined ? {} : { from: toBase64Url(from) }),
    ...(revision === undefined ? {} : { revision }),
  });
  return {
    ...level,
    next: level.next === null ? undefined : fromBase64(level.next),
    rows: level.rows.map((row) =>
      row.kind === 'key' ? { ...row, key: fromBase64(row.key) } : { ...row, prefix: fromBase64(row.prefix) },
    ),
  };
}

/** Returns the prefixes from the root to `under`, for breadcrumbs. */
export function breadcrumbsTo(under: Key): readonly Key[] {
  const way: Key[] = [''];
  for (let at = under.indexOf('/'); at >= 0; at = under.indexOf('/', at + 1)) way.push(under.slice(0, at + 1));
  if (way.at(-1) !== under) way.push(under);
  return way;
}

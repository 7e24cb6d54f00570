import type { Core } from '@quorate/cluster/core';
import { readKeyLevel } from './key-level.ts';
import { shownLeaseId } from './leases-page.ts';

const ROWS = 100;
const ROWS_MAX = 1000;
const BASE64URL = /^[\w-]*$/;

/** Values are strings in a query string, and may have any type in a JSON body. */
export type KeysQuery = { readonly [name in 'under' | 'from' | 'rows' | 'revision']?: unknown };

/**
 * Returns the response of `/keys`: one page of one level of the key space. Keys are base64url in both the query and the
 * response.
 *
 * `under` is the prefix, `from` the `next` of the previous page, `rows` the page size (default 100, at most 1,000), and
 * `revision` the revision to read (default: the latest).
 *
 * @throws TypeError that names the invalid parameter.
 */
export async function keysPage(core: Pick<Core, 'range'>, query: KeysQuery): Promise<unknown> {
  const { from = null } = query;
  const level = await readKeyLevel(core, {
    under: keyOf(query, 'under'),
    from: from === null ? undefined : keyOf(query, 'from'),
    rowsMax: numberOf(query, 'rows', ROWS, 1, ROWS_MAX),
    revision: numberOf(query, 'revision', 0, 0, Number.MAX_SAFE_INTEGER),
  });
  return {
    revision: level.revision,
    count: level.count,
    next: level.next === undefined ? null : text(level.next),
    rows: level.rows.map((row) =>
      row.kind === 'key'
        ? { ...row, key: text(row.key), lease: shownLeaseId(row.lease) }
        : { ...row, prefix: text(row.prefix) },
    ),
  };
}

const text = (key: Uint8Array): string => Buffer.from(key).toString('base64url');

export function keyOf(query: KeysQuery, name: 'under' | 'from'): Uint8Array {
  const given = query[name] ?? '';
  if (typeof given !== 'string' || !BASE64URL.test(given) || given.length % 4 === 1)
    throw new TypeError(`${name}: expected base64url, got ${JSON.stringify(given)}`);
  return Buffer.from(given, 'base64url');
}

function numberOf(query: KeysQuery, name: 'rows' | 'revision', fallback: number, min: number, max: number): number {
  const given = query[name] ?? null;
  if (given === null) return fallback;
  const number = /^\d+$/.test(String(given)) ? Number(given) : Number.NaN;
  if (number >= min && number <= max) return number;
  throw new TypeError(`${name}: expected a whole number from ${min} to ${max}, got ${JSON.stringify(given)}`);
}

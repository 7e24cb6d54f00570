/** The query parameters that all reads share. */
import { parseDuration } from '@quorate/env';
import { badRequest } from './fields.ts';

export interface ReadOptions {
  /** The request blocks until the index exceeds this. With 0 it does not block. */
  readonly index: number;
  readonly waitMs: number;
  /** Whether this node may answer without asking the leader. */
  readonly isStale: boolean;
}

const WAIT_MS_DEFAULT = 300_000;
const WAIT_MS_MAX = 600_000;

/** Throws `ApiError` for an invalid parameter. */
export function parseReadOptions(query: URLSearchParams): ReadOptions {
  const [index, wait] = [query.get('index') || '0', query.get('wait') || '0'];
  if (!/^\d{1,20}$/.test(index)) throw badRequest('Invalid index');
  const waitMs = parseDuration(wait);
  if (waitMs === undefined) throw badRequest('Invalid wait time');
  const isStale = query.has('stale');
  if (isStale && query.has('consistent'))
    throw badRequest('Cannot specify ?stale with ?consistent, conflicting semantics.');
  return { index: Number(index), waitMs: Math.min(waitMs || WAIT_MS_DEFAULT, WAIT_MS_MAX), isStale };
}

/** Reads a boolean parameter. It is true if it is present without a value. */
export function flagOf(query: URLSearchParams, name: string): boolean {
  const value = query.get(name)?.toLowerCase() ?? 'false';
  if (['', '1', 't', 'true'].includes(value)) return true;
  if (['0', 'f', 'false'].includes(value)) return false;
  throw badRequest(`Invalid value for ?${name}`);
}

/** Builders for the operations and comparisons of a transaction, and the options that they share with `Client`. */

import { FILTER, type Names } from '@quorate/patterns/base';
import type {
  Compare,
  CompareResult,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnOperation,
  TxnRequest,
} from '../protocol/requests.ts';
import type { CallOptions } from '../protocol/statuses.ts';
import {
  leaseId as checkedLeaseId,
  checkOptions,
  describeValue,
  invalidArgument,
  list,
  oneOf,
  wholeNumber,
} from './arguments.ts';
import { type Bytes, bytesOf, type Keys, toRange } from './keys.ts';

/** Options for writing a key. */
export interface PutOptions {
  /**
   * Attaches the key to this lease, so that it is deleted when the lease ends. Without it, any earlier lease is
   * detached.
   */
  readonly lease?: number | { readonly id: number } | undefined;
  /** Returns the key's previous version as `prevKv`. Default `false`. */
  readonly previous?: boolean;
}

/** Options for reading a range of keys. */
export interface RangeOptions {
  /** Maximum number of keys to return. `more` in the result tells whether there are others. Default: no limit. */
  readonly limit?: number;
  /** Reads the state at this revision. Default: the latest. */
  readonly revision?: number;
  /** The sort direction. Default `ascend`. */
  readonly order?: 'ascend' | 'descend';
  /** The field to sort by; `create` and `mod` are the revisions. Default `key`. */
  readonly sortBy?: 'key' | 'version' | 'create' | 'mod' | 'value';
  /** Omits the values: each result has an empty `value`. Default `false`. */
  readonly keysOnly?: boolean;
  /** Omits the keys and values, and returns only their number as `count`. Default `false`. */
  readonly countOnly?: boolean;
  /** Returns only keys last modified at or after this revision. */
  readonly minModRevision?: number;
  /** Returns only keys last modified at or before this revision. */
  readonly maxModRevision?: number;
  /** Returns only keys created at or after this revision. */
  readonly minCreateRevision?: number;
  /** Returns only keys created at or before this revision. */
  readonly maxCreateRevision?: number;
}

/** Options for deleting keys. */
export interface DeleteOptions {
  /** Returns the deleted entries as `prevKvs`. Default `false`. */
  readonly previous?: boolean;
}

/** An atomic if/then/else over keys, for `Client.txn`. All its writes share one revision. */
export interface Transaction {
  /** Comparisons that must all hold. Default: none, so that `then` runs. */
  readonly if?: readonly Compare[];
  /** Operations to run if all comparisons hold. */
  readonly then?: readonly TxnOperation[];
  /** Operations to run otherwise. */
  readonly else?: readonly TxnOperation[];
}

export function leaseId(lease: PutOptions['lease']): number {
  if (lease === undefined || lease === null) return 0;
  return checkedLeaseId('lease', typeof lease === 'object' ? lease.id : lease);
}

/** Builds a transaction operation that sets a key's value. */
export function put(key: Bytes, value: Bytes, options?: PutOptions): PutRequest {
  checkOptions('put', options, PUT_OPTIONS);
  return {
    kind: 'put',
    key: bytesOf('key', key),
    value: bytesOf('value', value),
    lease: leaseId(options?.lease),
    prevKv: options?.previous ?? false,
  };
}

export const PUT_OPTIONS: Names<PutOptions & CallOptions> = {
  lease: true,
  previous: true,
  signal: true,
  timeoutMs: true,
};
export const DELETE_OPTIONS: Names<DeleteOptions & CallOptions> = { previous: true, signal: true, timeoutMs: true };
export const RANGE_OPTIONS: Names<RangeOptions> = {
  limit: true,
  revision: true,
  order: true,
  sortBy: true,
  keysOnly: true,
  countOnly: true,
  minModRevision: FILTER,
  maxModRevision: FILTER,
  minCreateRevision: FILTER,
  maxCreateRevision: FILTER,
};

const ORDERS = ['ascend', 'descend'] as const;
const TARGETS = ['key', 'version', 'create', 'mod', 'value'] as const;
const NUMBERS = [
  'limit',
  'revision',
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
] as const;

/** Builds a transaction operation that reads a key or a range. */
export function get(keys: Keys, options: RangeOptions = {}): RangeRequest {
  checkOptions('get', options, RANGE_OPTIONS);
  const { order, sortBy, ...rest } = options;
  for (const name of NUMBERS) if (rest[name] !== undefined) wholeNumber(name, rest[name]);
  if (order !== undefined) oneOf('order', order, ORDERS);
  if (sortBy !== undefined) oneOf('sortBy', sortBy, TARGETS);
  return {
    kind: 'range',
    ...toRange(keys),
    ...rest,
    sortOrder: order ?? (sortBy === undefined ? 'none' : 'ascend'),
    sortTarget: sortBy ?? 'key',
  };
}

/** Builds a transaction operation that deletes a key or a range. */
export function remove(keys: Keys, options?: DeleteOptions): DeleteRangeRequest {
  checkOptions('remove', options, DELETE_OPTIONS);
  return { kind: 'delete-range', ...toRange(keys), prevKv: options?.previous ?? false };
}

export function transaction(parts: Transaction): TxnRequest {
  if (typeof parts !== 'object' || parts === null) {
    throw invalidArgument(`txn: expected { if, then, else }, not ${describeValue(parts)}`);
  }
  // A misspelt `if` would be ignored, and the writes would run unconditionally.
  for (const name in parts)
    if (!PARTS.has(name)) throw invalidArgument(`txn: unknown property "${name}"; expected only if, then and else`);
  return {
    kind: 'txn',
    compare: listOf('if', parts.if, isCompare, 'comparisons built with functions such as absent() or value()'),
    success: listOf('then', parts.then, isOperation, OPERATIONS),
    failure: listOf('else', parts.else, isOperation, OPERATIONS),
  };
}

const PARTS: ReadonlySet<string> = new Set(['if', 'then', 'else']);
const OPERATIONS = 'operations built with put(), get() or remove()';

function isCompare(part: Partial<Compare> | undefined): boolean {
  return part?.key !== undefined && part.target !== undefined;
}

/** Rejects the promise from `client.put()` and the like, which is easily passed in place of an operation. */
function isOperation(part: Partial<TxnOperation> | undefined): boolean {
  const kind = part?.kind;
  return kind === 'put' || kind === 'range' || kind === 'delete-range' || kind === 'txn';
}

function listOf<T extends object>(
  name: string,
  parts: readonly T[] | undefined,
  fits: (part: T) => boolean,
  what: string,
): readonly T[] {
  if (parts === undefined || parts === null) return [];
  const odd = list(name, parts).findIndex((part) => part === null || !fits(part));
  if (odd < 0) return parts;
  throw invalidArgument(`txn: ${name} must be a list of ${what}, but it contains ${describeValue(parts[odd])}`);
}

/** The operator of a transaction comparison. */
export type Comparison = '=' | '!=' | '>' | '<';
const results: Readonly<Record<Comparison, CompareResult>> = {
  '=': 'equal',
  '!=': 'not-equal',
  '>': 'greater',
  '<': 'less',
};
const COMPARISONS = Object.keys(results) as Comparison[];

function resultOf(comparison: Comparison): CompareResult {
  return results[oneOf('comparison', comparison, COMPARISONS)];
}

function compareNumber(
  target: 'version' | 'create' | 'mod',
  key: Bytes,
  comparison: Comparison,
  operand: number,
): Compare {
  return { key: bytesOf('key', key), target, result: resultOf(comparison), operand: wholeNumber('operand', operand) };
}

/** Compares a key's value bytewise. Always false if the key does not exist. */
export function value(key: Bytes, comparison: Comparison, operand: Bytes): Compare {
  return {
    key: bytesOf('key', key),
    target: 'value',
    result: resultOf(comparison),
    operand: bytesOf('operand', operand),
  };
}

/** Compares a key's version: the number of puts since it was created, or 0 if it does not exist. */
export function version(key: Bytes, comparison: Comparison, operand: number): Compare {
  return compareNumber('version', key, comparison, operand);
}

/**
 * Compares the revision at which a key was created, or 0 if it does not exist.
 *
 * @example
 * await client.txn({ if: [createRevision('owner', '=', 0)], then: [txn.put('owner', 'me')] });
 */
export function createRevision(key: Bytes, comparison: Comparison, operand: number): Compare {
  return compareNumber('create', key, comparison, operand);
}

/**
 * Compares the revision at which a key was last modified, or 0 if it does not exist. Use it for compare-and-swap.
 *
 * @example
 * const entry = await client.get('config');
 * const unchanged = modRevision('config', '=', entry?.modRevision ?? 0);
 * await client.txn({ if: [unchanged], then: [txn.put('config', 'new')] });
 */
export function modRevision(key: Bytes, comparison: Comparison, operand: number): Compare {
  return compareNumber('mod', key, comparison, operand);
}

/** Builds a comparison that holds if the key does not exist. */
export function absent(key: Bytes): Compare {
  return createRevision(key, '=', 0);
}

/** Builds a comparison that holds if the key exists. */
export function present(key: Bytes): Compare {
  return createRevision(key, '>', 0);
}

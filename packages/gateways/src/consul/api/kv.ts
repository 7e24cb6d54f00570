/** `/v1/kv`. The keys are the cluster's keys below `consul/kv/`. */
import { toBytes, toText } from '@quorate/cluster/client';
import type { Compare, KeyValue, TxnOperation } from '@quorate/cluster/core';
import { type KeyRange, prefixRange } from '../../discovery/keys.ts';
import { isAt } from '../../discovery/record-writes.ts';
import { commit, expectWritable } from '../access.ts';
import { type ApiResponse, type Call, EMPTY, type Gateway, json } from '../exchange.ts';
import { badRequest } from '../input/fields.ts';
import type { RangeQueries } from '../queries/range-queries.ts';
import { changeLock, locksOf } from '../sessions/locks.ts';
import { LOCKS, type Lock, VALUES } from '../sessions/records.ts';
import { decodeKvValue, encodeKvValue } from './kv-value.ts';
import type { Routes } from './route.ts';

/** A comparison doubles the size of a write. */
const COMPARED_MAX_BYTES = 65_536;

function rangeOf(root: string, name: string, isPrefix: boolean): KeyRange {
  if (isPrefix) return prefixRange(root + name);
  if (name === '') throw badRequest('Missing key name');
  return { key: toBytes(root + name) };
}

/** Reads an unsigned 64-bit parameter. */
function numberOf(query: URLSearchParams, name: string): bigint | undefined {
  const value = query.get(name);
  if (value === null) return undefined;
  if (!/^\d{1,20}$/.test(value) || BigInt(value) >= 2n ** 64n) throw badRequest(`Invalid value for ?${name}`);
  return BigInt(value);
}

const nameOf = ({ key }: KeyValue): string => toText(key).slice(VALUES.length);

/** Written by hand, because flags can exceed the integers that `JSON.stringify` writes exactly. */
function entryJson(kv: KeyValue, { index, holder }: Lock): string {
  const { flags, value } = decodeKvValue(kv.value);
  const Value = value.length === 0 ? null : value.toString('base64');
  const indexes = { CreateIndex: kv.createRevision, ModifyIndex: kv.modRevision };
  const rest = { LockIndex: index, Key: nameOf(kv), Value, Session: holder?.id, ...indexes };
  return `{"Flags":${flags},${JSON.stringify(rest).slice(1)}`;
}

function render({ name, request: { query } }: Call, kvs: readonly KeyValue[], locks: readonly Lock[]): ApiResponse {
  if (kvs.length === 0 && !(query.has('keys') && name === '')) return { ...EMPTY, status: 404 };
  if (query.has('keys')) {
    const separator = query.get('separator') ?? '';
    const cut = (key: string): string => {
      const at = separator === '' ? -1 : key.indexOf(separator, name.length);
      return at < 0 ? key : key.slice(0, at + separator.length);
    };
    return json([...new Set(kvs.map(nameOf).map(cut))]);
  }
  if (!query.has('raw') || query.has('recurse'))
    return { ...json(0), body: Buffer.from(`[${kvs.map((kv, at) => entryJson(kv, locks[at]!)).join()}]`) };
  // A browser must not run a stored value as a page.
  const headers = { 'x-content-type-options': 'nosniff', 'content-security-policy': 'sandbox' };
  return { ...EMPTY, body: decodeKvValue(kvs[0]!.value).value, headers };
}

async function get({ core }: Gateway, queries: RangeQueries, call: Call): Promise<ApiResponse> {
  const { name, request } = call;
  const isPrefix = request.query.has('recurse') || request.query.has('keys');
  const { found, index } = await queries.read(call, rangeOf(VALUES, name, isPrefix));
  const locks = request.query.has('keys') ? [] : await locksOf(core, rangeOf(LOCKS, name, isPrefix), found);
  return { ...render(call, found.kvs, locks), index };
}

function conditionsOf({ name, request }: Call): Compare[] {
  const cas = numberOf(request.query, 'cas');
  return cas === undefined ? [] : [isAt(VALUES + name, Math.min(Number(cas), Number.MAX_SAFE_INTEGER))];
}

function expectAtMostOne(query: URLSearchParams, names: readonly string[]): void {
  const given = names.filter((name) => query.has(name));
  if (given.length > 1) throw badRequest(`Conflicting flags: ${given.join(' and ')}`);
}

async function put(gateway: Gateway, call: Call): Promise<boolean> {
  const { query, body } = call.request;
  expectAtMostOne(query, ['cas', 'acquire', 'release']);
  const { key } = rangeOf(VALUES, call.name, false);
  const value = encodeKvValue({ flags: numberOf(query, 'flags') ?? 0n, value: Buffer.from(body) });
  const write: TxnOperation = { kind: 'put', key, value };
  for (const action of ['acquire', 'release'] as const)
    if (query.has(action)) return changeLock(gateway, call, { action, id: query.get(action)! }, write);
  // As in Consul, writing the same value again wakes no watch. The comparison needs permission to read.
  const isSame: Compare = { key, target: 'value', result: 'equal', operand: value };
  const mayCompare = call.core.users?.objectionToReading({ key }) === undefined && value.length <= COMPARED_MAX_BYTES;
  const operation: TxnOperation = mayCompare
    ? { kind: 'txn', compare: [isSame], success: [], failure: [write] }
    : write;
  return commit(gateway, call, { compare: conditionsOf(call), success: [operation] });
}

async function remove(gateway: Gateway, call: Call): Promise<boolean> {
  const { query } = call.request;
  expectAtMostOne(query, ['cas', 'recurse']);
  const [values, locks] = [VALUES, LOCKS].map((root) => rangeOf(root, call.name, query.has('recurse'))) as [
    KeyRange,
    KeyRange,
  ];
  const deletion = (range: KeyRange): TxnOperation => ({ kind: 'delete-range', ...range });
  const compare = conditionsOf(call);
  const { core } = gateway;
  // A lock record that this misses is ignored, because it is older than any later value.
  const { count } = await core.range({ kind: 'range', ...locks, countOnly: true }, { serializable: true });
  if (count === 0) return commit(gateway, call, { compare, success: [deletion(values)] });
  await core.barrier?.('delete a locked key');
  expectWritable(call.core, values);
  return commit(gateway, { ...call, core }, { compare, success: [deletion(values), deletion(locks)] });
}

export function kvRoutes(gateway: Gateway, queries: RangeQueries): Routes {
  return {
    'kv/': {
      GET: (call) => get(gateway, queries, call),
      PUT: (call) => put(gateway, call).then(json),
      DELETE: (call) => remove(gateway, call).then(json),
    },
  };
}

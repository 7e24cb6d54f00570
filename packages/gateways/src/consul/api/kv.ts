/** `/v1/kv` without sessions. The keys are the cluster's keys below `consul/kv/`. */
import { toBytes, toText } from '@quorate/cluster/client';
import type { KeyValue, RangeResponse, TxnOperation } from '@quorate/cluster/core';
import { type KeyRange, prefixRange } from '../../discovery/keys.ts';
import { isAt } from '../../discovery/record-writes.ts';
import { commit } from '../access.ts';
import { ApiError, type ApiResponse, type Call, EMPTY, type Gateway, json } from '../exchange.ts';
import { badRequest } from '../input/fields.ts';
import { parseReadOptions } from '../input/read-options.ts';
import type { Trigger, Waiters } from '../queries/waiters.ts';
import { decodeKvValue, encodeKvValue } from './kv-value.ts';
import type { Routes } from './route.ts';

const PREFIX = 'consul/kv/';
const LISTED_KEYS_MAX = 10_000;

function rangeOf(name: string, isPrefix: boolean): KeyRange {
  if (isPrefix) return prefixRange(PREFIX + name);
  if (name === '') throw badRequest('Missing key name');
  return { key: toBytes(PREFIX + name) };
}

/** Reads an unsigned 64-bit parameter. */
function numberOf(query: URLSearchParams, name: string): bigint | undefined {
  const value = query.get(name);
  if (value === null) return undefined;
  if (!/^\d{1,20}$/.test(value) || BigInt(value) >= 2n ** 64n) throw badRequest(`Invalid value for ?${name}`);
  return BigInt(value);
}

const nameOf = ({ key }: KeyValue): string => toText(key).slice(PREFIX.length);

/** Written by hand, because flags can exceed the integers that `JSON.stringify` writes exactly. */
function entryJson(kv: KeyValue): string {
  const { flags, value } = decodeKvValue(kv.value);
  const Value = value.length === 0 ? null : value.toString('base64');
  const rest = { LockIndex: 0, Key: nameOf(kv), Value, CreateIndex: kv.createRevision, ModifyIndex: kv.modRevision };
  return `{"Flags":${flags},${JSON.stringify(rest).slice(1)}`;
}

function render({ name, request: { query } }: Call, kvs: readonly KeyValue[]): ApiResponse {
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
    return { ...json(0), body: Buffer.from(`[${kvs.map(entryJson).join()}]`) };
  // A browser must not run a stored value as a page.
  const headers = { 'x-content-type-options': 'nosniff', 'content-security-policy': 'sandbox' };
  return { ...EMPTY, body: decodeKvValue(kvs[0]!.value).value, headers };
}

async function get({ registry }: Gateway, waiters: Waiters, call: Call): Promise<ApiResponse> {
  const { core, request } = call;
  const { index, waitMs, isStale } = parseReadOptions(request.query);
  const isPrefix = request.query.has('recurse') || request.query.has('keys');
  const range = rangeOf(call.name, isPrefix);
  const read = async (serializable: boolean): Promise<RangeResponse> => {
    const found = await core.range({ kind: 'range', ...range, limit: LISTED_KEYS_MAX }, { serializable });
    if (found.more) throw new ApiError(413, `more than ${LISTED_KEYS_MAX} keys have this prefix: use a longer one`);
    return found;
  };
  // The index of an existing key is its own revision, which clients pass to `?cas`.
  const indexOf = ({ kvs, revision }: RangeResponse): number =>
    isPrefix ? revision : (kvs[0]?.modRevision ?? revision);
  const respond = (found: RangeResponse, index = indexOf(found)): ApiResponse => ({
    ...render(call, found.kvs),
    index,
  });
  // A node that has just restarted would report existing keys as missing.
  const first = await read(isStale && registry.isLoaded && index <= core.status.revision);
  if (index === 0 || first.kvs.some(({ modRevision }) => modRevision > index)) return respond(first);
  // Deletions leave no trace in the range, so the history since the client's index is needed to rule them out.
  const seen = !isPrefix && first.kvs.length > 0 ? first.revision : Math.min(index, first.revision);
  const trigger: Trigger = (wake) =>
    core.watch({ ...range, startRevision: seen + 1 }, ({ kind }) => {
      if (kind === 'events' || kind === 'canceled') wake();
    });
  if (await waiters.wait(request, waitMs, trigger)) return respond(await read(true));
  return respond(first, Math.min(index, indexOf(first)));
}

async function change(gateway: Gateway, call: Call, operation: TxnOperation): Promise<ApiResponse> {
  const cas = numberOf(call.request.query, 'cas');
  const compare = cas === undefined ? [] : [isAt(PREFIX + call.name, Math.min(Number(cas), Number.MAX_SAFE_INTEGER))];
  return json(await commit(gateway, call, { compare, success: [operation] }));
}

export function kvRoutes(gateway: Gateway, waiters: Waiters): Routes {
  return {
    'kv/': {
      GET: (call) => get(gateway, waiters, call),
      PUT(call) {
        const { query, body } = call.request;
        if (query.has('acquire') || query.has('release'))
          throw new ApiError(501, "sessions are not supported by Quorate: use its locks, or etcd's API");
        const value = encodeKvValue({ flags: numberOf(query, 'flags') ?? 0n, value: Buffer.from(body) });
        return change(gateway, call, { kind: 'put', key: rangeOf(call.name, false).key, value });
      },
      DELETE(call) {
        const { query } = call.request;
        if (query.has('recurse') && query.has('cas')) throw badRequest('Conflicting flags: cas and recurse');
        return change(gateway, call, { kind: 'delete-range', ...rangeOf(call.name, query.has('recurse')) });
      },
    },
  };
}

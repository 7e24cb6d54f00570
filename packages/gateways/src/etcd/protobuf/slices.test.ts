import { expect, test } from 'vitest';
import { frame, frameInSlices } from '../grpc/call.ts';
import { JsonSplitter } from '../http1/json-splitter.ts';
import { TxnRequest, TxnResponse } from '../messages/kv.ts';
import { kvService } from '../services/kv.ts';
import { fromCoreTxn } from '../translate/responses.ts';
import { fromJson, type Json, toJson, toJsonInSlices } from './json.ts';
import { isLarge } from './slices.ts';

const header = { clusterId: 1, memberId: 2, revision: 3, raftTerm: 4 };

function response(keys: number, valueBytes: number): TxnResponse {
  const kv = { key: Buffer.from('k'), value: Buffer.alloc(valueBytes), createRevision: 1, modRevision: 2, version: 1 };
  const kvs = Array(keys).fill({ ...kv, lease: 0 });
  const range = { kind: 'range', revision: 3, kvs, more: true, count: keys } as const;
  const deleted = { kind: 'delete-range', revision: 3, deleted: keys, prevKvs: kvs } as const;
  const nested = {
    kind: 'txn',
    revision: 0,
    succeeded: false,
    responses: [range, { kind: 'put', revision: 3 }],
  } as const;
  return fromCoreTxn({ ...nested, succeeded: true, responses: [{ ...range, kvs: [] }, nested, deleted] }, header);
}

test.each([
  [3, 1, false],
  [3000, 1, true],
  [2, 1_200_000, true],
])('%i nested keys with %i-byte values encode to the same bytes and JSON in slices', (keys, valueBytes, large) => {
  const message = response(keys, valueBytes);
  expect(isLarge(TxnResponse, message)).toBe(large);
  const framing = frameInSlices(TxnResponse, message);
  let step = framing.next();
  while (step.done !== true) step = framing.next();
  expect(Buffer.concat(step.value).equals(frame(TxnResponse, message))).toBe(true);
  const parts: Buffer[] = [];
  expect([...toJsonInSlices(TxnResponse, message, parts)].length > 3).toBe(large);
  expect(Buffer.concat(parts).toString() === JSON.stringify(toJson(TxnResponse, message))).toBe(true);
});

test('deeply nested JSON is refused as bad input', () => {
  const nested = (depth: number): string => `${'{"success":[{"request_txn":'.repeat(depth)}{}${'}]}'.repeat(depth)}`;
  const decode = (text: string): unknown => fromJson(TxnRequest, new JsonSplitter(1e6).push(text)[0] as Json);
  expect(decode(nested(49))).toBeDefined();
  expect(() => decode(nested(51))).toThrow('embedded more than 100 deep');
  expect(() => decode(nested(20_000))).toThrow(SyntaxError);
  expect(() => decode(`{"success":${'['.repeat(20_000)}${']'.repeat(20_000)}}`)).toThrow(SyntaxError);
});

test('a transaction with too many operations is refused while it is decoded', () => {
  const txn = new Map(kvService({} as never, {} as never)).get('/etcdserverpb.KV/Txn')!;
  const emptyOperations = (count: number): Buffer => Buffer.alloc(2 * count, Buffer.of(0x12, 0));
  expect(txn.request.decode(emptyOperations(100)).success).toHaveLength(100);
  expect(() => txn.request.decode(emptyOperations(40_000))).toThrow('too many operations');
  expect(() => new JsonSplitter(1e6).push(`{"success":[${'{},'.repeat(40_000)}`)).toThrow('JSON objects');
});

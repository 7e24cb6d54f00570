import { expect, test } from 'vitest';
import { InstanceKeys, instanceRecordName } from './instance-keys.ts';
import {
  decodeInstanceRecord,
  encodeInstanceRecord,
  instanceStatus,
  serviceInstance,
  serviceInstanceFault,
} from './instance-record.ts';

const LEASED =
  '{"value":{"format":"quorate.instance","version":1,"service":"orders","id":"a","node":"","address":"::1","port":80,"tags":[],"meta":{},"zone":"","weights":{"passing":1,"warning":1},"checks":[],"draining":true},"ttlMs":10000}';
const PERMANENT =
  '{"value":{"format":"quorate.instance","version":1,"service":"DB","id":"scope/pg:1","node":"n1","address":"db.internal","port":0,"tags":["Host(`a.example`)"],"meta":{"k":"v"},"zone":"eu","weights":{"passing":5,"warning":0},"checks":[{"id":"c","name":"","status":"warning","output":"429","definition":{"kind":"ttl"}}],"draining":false},"permanent":true}';

test.each([
  [LEASED, 10_000, 'draining'],
  [PERMANENT, undefined, 'warning'],
])('a sample of version 1 is read, and written again unchanged', (text, ttlMs, status) => {
  const record = decodeInstanceRecord(text)!;
  expect([record.ttlMs, instanceStatus(record.instance)]).toEqual([ttlMs, status]);
  expect(encodeInstanceRecord(record)).toBe(text);
  expect(decodeInstanceRecord(text.replace('"port"', '"later":1,"port"'))).toEqual(record);
});

test.each([
  'null',
  '{',
  '{"value":{"url":"http://a"},"ttlMs":1}',
  LEASED.replace('"version":1', '"version":2'),
  LEASED.replace('"tags":[]', '"tags":null'),
  LEASED.replace('"ttlMs":10000', '"ttlMs":0'),
])('other content is skipped: %s', (text) => expect(decodeInstanceRecord(text)).toBeUndefined());

test.each([
  [{ service: 'a/b' }, 'service'],
  [{ address: 'a@b/c' }, 'address'],
  [{ port: 65_536 }, 'port'],
  [{ tags: ['x'.repeat(4097)] }, 'tags'],
  [{ meta: { '': 'v' } }, 'meta'],
])('%j is refused by name', (fields, name) => {
  const instance = serviceInstance({ service: 's', id: 'i', address: 'h', port: 1, ...fields });
  expect(serviceInstanceFault(instance)?.split(' ')[0]).toBe(name);
});

test('keys name their instance, and heartbeat keys do not', () => {
  const keys = new InstanceKeys();
  const name = instanceRecordName(decodeInstanceRecord(PERMANENT)!.instance);
  expect(keys.record(name)).toBe('quorate/record/instances/db/value/n1/scope/pg:1');
  expect(keys.nameOfRecord(keys.record(name))).toEqual(name);
  expect(keys.nameOfRecord('quorate/record/instances/db/sign/x/value/y')).toBeUndefined();
  expect(keys.nameOfLease('quorate/lock/instances%2Fdb%2Fvalue%2Fa/17')).toEqual({ service: 'db', recordId: 'a' });
});

import { leaseIdOf } from '@quorate/cluster/core';
import { describe, expect, test } from 'vitest';
import { AuthenticateRequest } from '../messages/auth.ts';
import { MemberRemoveRequest } from '../messages/cluster.ts';
import { Compare, PutRequest, RangeRequest, RangeResponse } from '../messages/kv.ts';
import { LeaseRevokeRequest } from '../messages/lease.ts';
import { HashKvResponse } from '../messages/maintenance.ts';
import { WatchResponse } from '../messages/watch.ts';
import { fromJson, toJson } from './json.ts';

describe('to JSON', () => {
  test('writes 64-bit integers as strings, bytes as base64 and enums as names, and omits defaults', () => {
    const kv = {
      key: Buffer.from('foo'),
      value: Buffer.from([0xfb, 0xff]),
      createRevision: 2,
      modRevision: 3,
      version: 2,
      lease: 0,
    };
    const response = {
      header: { clusterId: 1, memberId: 2, revision: 3, raftTerm: 4 },
      kvs: [kv],
      more: false,
      count: 1,
    };
    expect(toJson(RangeResponse, response)).toEqual({
      header: { cluster_id: '1', member_id: '9223372036854775810', revision: '3', raft_term: '4' },
      kvs: [{ key: 'Zm9v', create_revision: '2', mod_revision: '3', version: '2', value: '+/8=' }],
      count: '1',
    });
  });

  test('32-bit integers are numbers', () => {
    expect(
      toJson(HashKvResponse, { header: undefined, hash: 4_000_000_000, compactRevision: -1, hashRevision: 0 }),
    ).toEqual({
      hash: 4_000_000_000,
      compact_revision: '-1',
    });
  });

  test('events name their type', () => {
    const kv = {
      key: Buffer.from('a'),
      value: Buffer.alloc(0),
      createRevision: 0,
      modRevision: 3,
      version: 0,
      lease: 0,
    };
    const response = { ...WatchResponse.create(), events: [{ type: 1, kv, prevKv: undefined }] };
    expect(toJson(WatchResponse, response)).toEqual({
      events: [{ type: 'DELETE', kv: { key: 'YQ==', mod_revision: '3' } }],
    });
  });

  test('keeps the selected alternative of a oneof even if it is zero', () => {
    expect(toJson(Compare, { ...Compare.create(), version: 0 })).toEqual({ version: '0' });
  });
});

describe('ids', () => {
  test('member ids have 16 hexadecimal digits, and are also accepted without the top bit', () => {
    expect(toJson(MemberRemoveRequest, { id: 0x15b7 })).toEqual({ ID: String(0x80000000000015b7n) });
    for (const ID of [String(0x80000000000015b7n), String(0x15b7)])
      expect(fromJson(MemberRemoveRequest, { ID })).toEqual({ id: 0x15b7 });
  });

  test('lease ids have up to 63 bits', () => {
    const ID = '7587862094211289348';
    const request = fromJson(LeaseRevokeRequest, { ID });
    expect(request).toEqual({ id: leaseIdOf(BigInt(ID)) });
    expect(toJson(LeaseRevokeRequest, request)).toEqual({ ID });
  });
});

describe('from JSON', () => {
  test('accepts .proto or camelCase names, integers as strings or numbers, and enums as names or numbers', () => {
    const expected = {
      ...RangeRequest.create(),
      key: Buffer.from('foo'),
      rangeEnd: Buffer.from('fop'),
      limit: 5,
      sortOrder: 2,
    };
    expect(fromJson(RangeRequest, { key: 'Zm9v', range_end: 'Zm9w', limit: '5', sort_order: 'DESCEND' })).toEqual(
      expected,
    );
    expect(fromJson(RangeRequest, { key: 'Zm9v', rangeEnd: 'Zm9w', limit: 5, sortOrder: 2 })).toEqual(expected);
  });

  const refused: [string, Parameters<typeof fromJson>[1], RegExp][] = [
    ['bytes that are not base64', { key: '***' }, /PutRequest\.key: expected base64, got "\*\*\*"/],
    ['base64 that mixes both alphabets', { key: '+/-_' }, /PutRequest\.key: expected base64/],
    ['base64 with a space', { key: 'Zm9v Zm9v' }, /PutRequest\.key: expected base64/],
    ...['Z', 'Zm9vY', 'Zg=', 'Zm9v=', 'Zm9=v', 'Zg==Zg==', '=', '===='].map(
      (key): [string, Parameters<typeof fromJson>[1], RegExp] => [
        `truncated or badly padded base64 (${key})`,
        { key },
        /PutRequest\.key: expected base64, got "/,
      ],
    ),
    ['an integer of 65 bits', { lease: '9223372036854775808' }, /PutRequest\.lease: expected a signed 64-bit integer/],
    ['a huge number', { lease: 1e300 }, /PutRequest\.lease: expected an integer/],
    ['an integer with a fraction', { lease: 1.5 }, /PutRequest\.lease: expected an integer, got 1\.5/],
    ['a boolean given as a string', { prev_kv: 'yes' }, /PutRequest\.prev_kv: expected true or false/],
    ['a value that is not an object', [1], /PutRequest: expected a JSON object/],
  ];
  for (const [name, json, reason] of refused) {
    test(`rejects ${name}`, () => expect(() => fromJson(PutRequest, json)).toThrow(reason));
  }

  test.each([
    ['Zm9vYg==', 'foob'],
    ['Zm9vYg', 'foob'],
    ['Zm9v\nYmFy\r\n', 'foobar'],
    ['Zh==', 'f'],
    ['', ''],
  ])('base64 %j is %j', (key, text) => expect(Buffer.from(fromJson(PutRequest, { key }).key).toString()).toBe(text));

  test('accepts both base64 alphabets', () => {
    expect(fromJson(PutRequest, { key: '+/8=', value: '-_8' })).toMatchObject({
      key: Buffer.from([0xfb, 0xff]),
      value: Buffer.from([0xfb, 0xff]),
    });
  });

  test('ignores unknown fields, so that newer clients work with older servers', () => {
    const request = { key: 'Zm9v', newer: { deep: [1] }, ['__proto__']: 1 };
    expect(fromJson(PutRequest, request)).toEqual({ ...PutRequest.create(), key: Buffer.from('foo') });
  });

  test('accepts integers up to the limits of their type', () => {
    expect(fromJson(PutRequest, { lease: '-9223372036854775808' }).lease).toBe(-(2 ** 63));
    expect(Object.is(fromJson(PutRequest, { lease: '-0' }).lease, 0)).toBe(true);
    expect(fromJson(MemberRemoveRequest, { ID: '18446744073709551615' }).id).toBe(2 ** 64);
    expect(() => fromJson(MemberRemoveRequest, { ID: '-1' })).toThrow('expected an unsigned 64-bit integer');
    expect(() => fromJson(HashKvResponse, { hash: 2 ** 32 })).toThrow('expected an unsigned 32-bit integer');
  });
});

test('does not quote an invalid password in the error', () => {
  expect(() => fromJson(AuthenticateRequest, { password: 271828 })).toThrow(/password: expected a string, got \D+$/);
});

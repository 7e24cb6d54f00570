import { describe, expect, test } from 'vitest';
import { Bench, bytes, text } from '../core/machine/machine.fixture.ts';
import { CoreError } from '../protocol/errors.ts';
import type { AddRequest } from '../protocol/requests.ts';

const add = (key: string, by: number): AddRequest => ({ kind: 'add', key: bytes(key), by });
/** The response of every member while any member does not support the command. */
const UNKNOWN = /malformed command, 14 is not a kind of command/;

function bench(): Bench {
  const bench = new Bench();
  bench.do({ kind: 'common-version', version: 2, members: [] });
  return bench;
}

function refusalOf(bench: Bench, request: AddRequest): string {
  const answer = bench.try(request);
  return answer instanceof CoreError ? `${answer.code}: ${answer.message}` : `${answer.kind}`;
}

describe('adding to a number', () => {
  test('starts at 0, returns the sum, and stores it as decimal text', () => {
    const counters = bench();
    expect(counters.do(add('visits', 5))).toEqual({ kind: 'add', revision: 2, value: 5 });
    expect(counters.do(add('visits', -7))).toEqual({ kind: 'add', revision: 3, value: -2 });
    expect(counters.content()).toEqual(['visits=-2@3']);
  });

  test('continues from a stored number, and emits a watch event for each sum', () => {
    const counters = bench();
    const watcher = counters.watch('visits');
    counters.put('visits', '41');
    counters.do(add('visits', 1));
    counters.flush();
    expect(watcher.events).toEqual(['put visits=41@2', 'put visits=42@3']);
  });

  test('keeps the key’s lease', () => {
    const counters = bench();
    counters.do({ kind: 'lease-grant', id: 7, ttlSeconds: 60 });
    counters.put('visits', '1', { lease: 7 });
    counters.do(add('visits', 1));
    expect(counters.kv('visits')).toMatchObject({ lease: 7, version: 2 });
    counters.do({ kind: 'lease-revoke', id: 7 });
    expect(counters.kv('visits')).toBeUndefined();
  });

  test.each(['', 'many', '1.5', '007', '-0', '1e3', ' 1', '9007199254740993'])(
    'rejects the value %j and leaves it unchanged',
    (value) => {
      const counters = bench();
      counters.put('visits', value);
      expect(refusalOf(counters, add('visits', 1))).toMatch(/^invalid-request: add: the value of this key is no whole/);
      expect(text(counters.kv('visits')!.value)).toBe(value);
    },
  );

  test('rejects an unsafe-integer sum and an empty key', () => {
    const counters = bench();
    counters.put('visits', String(Number.MAX_SAFE_INTEGER));
    expect(refusalOf(counters, add('visits', 1))).toMatch(
      /^invalid-request: add: 9007199254740991 and 1 are more than/,
    );
    expect(refusalOf(counters, add('', 1))).toMatch(/^key-empty/);
  });

  test('is rejected during a no-space alarm', () => {
    const counters = bench();
    counters.do({ kind: 'alarm', action: 'activate', alarm: 'no-space', memberId: 1 });
    expect(counters.code(add('visits', 1))).toBe('no-space');
  });
});

describe('a command that older members do not support', () => {
  const member = { id: 3, name: 'c', peerAddress: 'c:1', clientUrls: [] };

  test('is rejected as unknown until all members are known to support it', () => {
    const counters = new Bench();
    expect(refusalOf(counters, add('visits', 1))).toMatch(UNKNOWN);
    expect(counters.content()).toEqual([]);
    counters.do({ kind: 'common-version', version: 2, members: [] });
    expect(counters.code(add('visits', 1))).toBe('ok');
  });

  test('stays rejected after adding a member whose version was not checked', () => {
    const counters = new Bench();
    counters.do({ kind: 'member-put', member });
    expect(counters.code({ kind: 'common-version', version: 2, members: [1, 2] })).toBe('configuration-in-progress');
    expect(refusalOf(counters, add('visits', 1))).toMatch(UNKNOWN);
    expect(counters.code({ kind: 'common-version', version: 2, members: [1, 2, 3] })).toBe('ok');
    expect(counters.code(add('visits', 1))).toBe('ok');
  });

  test('stays enabled after a snapshot, and disabled if it was', async () => {
    const [early, late] = [new Bench(), bench()];
    const [first, second] = [new Bench(), new Bench()];
    await first.restore(await early.snapshot());
    await second.restore(await late.snapshot());
    expect([first.machine.commonVersion, second.machine.commonVersion]).toEqual([1, 2]);
  });
});

import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { WallTime } from '../base/index.ts';
import {
  type ClockPolicy,
  DISCORD_LAYOUT,
  Snowflake,
  SnowflakeId,
  type SnowflakeLayout,
  type SnowflakeOutcome,
  SONYFLAKE_LAYOUT,
  snowflakeParts,
  TWITTER_LAYOUT,
} from './index.ts';

const at = WallTime.of;
const idOf = (outcome: SnowflakeOutcome): SnowflakeId => {
  expect(outcome.kind).toBe('id');
  return outcome as SnowflakeId;
};

describe('published ids', () => {
  test.each<[string, string, SnowflakeLayout, string, number, number]>([
    ['discord-snowflake (npm)', '90339695967350784', DISCORD_LAYOUT, '2015-09-07T06:57:41.949Z', (0 << 5) | 3, 0],
    ['pcordjs/snowflake', '937847820382261308', DISCORD_LAYOUT, '2022-01-31T23:12:24.749Z', (1 << 5) | 5, 60],
  ])('%s: %s', (_source, text, layout, time, worker, sequence) => {
    const parts = snowflakeParts(SnowflakeId.parse(text)!, layout);
    expect({ ...parts, time: new Date(parts.time).toISOString() }).toEqual({ time, worker, sequence });
    // The generator reproduces it as id number sequence + 1 of that millisecond.
    const generator = new Snowflake({ worker, layout });
    let id: SnowflakeOutcome = generator.next(parts.time);
    for (let i = 0; i < sequence; i++) id = generator.next(parts.time);
    expect(String(id)).toBe(text);
  });
});

test.each<[string, string, SnowflakeLayout, string]>([
  [
    'discord.js',
    '266241948824764416',
    DISCORD_LAYOUT,
    '000000111011000111100001101001000101000000 00001 00000 000000000000',
  ],
  [
    'Wikipedia, “Snowflake ID”',
    '1541815603606036480',
    TWITTER_LAYOUT,
    '00 0001 0101 0110 0101 1010 0001 0001 1111 0110 0010 00 01 0111 1010 0000 0000 0000',
  ],
])('%s: %s is made of the bits printed there', (_source, text, layout, printed) => {
  // Wikipedia prints two extra leading zeros.
  const bits = printed.replaceAll(' ', '').replace(/^0+/, '').padStart(64, '0');
  const id = SnowflakeId.parse(text)!;
  expect(id.toBigInt().toString(2).padStart(64, '0')).toBe(bits);
  expect(snowflakeParts(id, layout)).toEqual({
    time: layout.epochMs + Number.parseInt(bits.slice(0, 42), 2),
    worker: Number.parseInt(bits.slice(42, 52), 2),
    sequence: Number.parseInt(bits.slice(52), 2),
  });
});

describe('an id is a 64-bit integer', () => {
  const word = fc.oneof(fc.constantFrom(0, 1, 2 ** 31, 2 ** 32 - 1, 999_999, 1_000_000), fc.nat(2 ** 32 - 1));
  test('and its text is that of the integer', async () => {
    await fc.assert(
      fc.property(word, word, (high, low) => {
        const id = new SnowflakeId(high, low);
        const value = (BigInt(high) << 32n) | BigInt(low);
        expect(id.toString()).toBe(value.toString());
        expect(id.toBigInt()).toBe(value);
        expect(JSON.stringify({ id })).toBe(`{"id":"${value}"}`);
        expect(SnowflakeId.parse(value.toString())).toEqual(id);
      }),
      { numRuns: 500 },
    );
  });
  test('and ids compare as the integers do', async () => {
    await fc.assert(
      fc.property(word, word, word, word, (a, b, c, d) => {
        const [x, y] = [new SnowflakeId(a, b), new SnowflakeId(c, d)];
        const difference = x.toBigInt() - y.toBigInt();
        expect(Math.sign(x.compare(y))).toBe(difference < 0n ? -1 : difference > 0n ? 1 : 0);
      }),
    );
  });
  test('and invalid text does not parse', () => {
    for (const bad of [
      '',
      '-1',
      '01',
      '1.0',
      '1e3',
      ' 1',
      '18446744073709551616',
      '99999999999999999999',
      '123456789012345678901',
      'x',
    ])
      expect(SnowflakeId.parse(bad)).toBeUndefined();
    expect(SnowflakeId.parse('18446744073709551615')).toEqual(new SnowflakeId(2 ** 32 - 1, 2 ** 32 - 1));
  });
});

/** A small layout with 1 ms units, four workers and four ids per millisecond. */
const tiny: SnowflakeLayout = {
  epochMs: 1000,
  unitMs: 1,
  timeBits: 5,
  workerBits: 2,
  sequenceBits: 2,
  order: 'worker-sequence',
};

describe('layouts', () => {
  test.each([
    TWITTER_LAYOUT,
    DISCORD_LAYOUT,
    SONYFLAKE_LAYOUT,
    tiny,
    { ...tiny, order: 'sequence-worker' as const, unitMs: 7 },
  ])('%j: the parts round-trip', (layout) => {
    const worker = 2 ** layout.workerBits - 2;
    const generator = new Snowflake({ worker, layout });
    for (const unit of [0, 1, Math.floor(2 ** layout.timeBits / 3), 2 ** layout.timeBits - 1]) {
      const time = at(layout.epochMs + unit * layout.unitMs);
      for (const sequence of [0, 1, 2])
        expect(snowflakeParts(idOf(generator.next(time)), layout)).toEqual({ time, worker, sequence });
    }
    expect(() => generator.next(at(layout.epochMs + 2 ** layout.timeBits * layout.unitMs))).toThrow(
      'bits of time since the epoch',
    );
    expect(() => generator.next(at(layout.epochMs - 1))).toThrow('bits of time since the epoch');
  });
  test('Sonyflake’s: 39 bits of 10 ms, 8 of sequence, 16 of machine', () => {
    const generator = new Snowflake({ worker: 0xabcd, layout: SONYFLAKE_LAYOUT });
    const now = at(SONYFLAKE_LAYOUT.epochMs + 25);
    generator.next(now);
    expect(idOf(generator.next(now)).toBigInt()).toBe((2n << 24n) | (1n << 16n) | 0xabcdn);
  });
  test('invalid layouts are rejected', () => {
    const make =
      (layout: Partial<SnowflakeLayout>, worker = 0) =>
      () =>
        new Snowflake({ worker, layout: { ...tiny, ...layout } });
    expect(make({}, 4)).toThrow('worker must be an integer from 0 to 3, not 4');
    expect(make({ timeBits: 0 })).toThrow('timeBits must be a positive integer, not 0');
    expect(make({ workerBits: 20, sequenceBits: 13 })).toThrow('at most 32 bits, not 33');
    expect(make({ timeBits: 42, workerBits: 11, sequenceBits: 12 })).toThrow(
      'the whole id at most 64 bits, not 42 and 65',
    );
    expect(make({ unitMs: 0.5 })).toThrow('unitMs must be at least 1, not 0.5');
    expect(() => new Snowflake({ worker: 0, clock: { kind: 'wait', maxMs: -1 } })).toThrow(
      'maxMs must not be negative',
    );
  });
});

describe('when the clock is behind or the sequence is exhausted', () => {
  const run = (clock: ClockPolicy, ...times: number[]) => {
    const generator = new Snowflake({ worker: 1, layout: tiny, clock });
    return times.map((ms) => {
      const outcome = generator.next(at(1000 + ms));
      if (outcome.kind !== 'id') return outcome;
      const { time, sequence } = snowflakeParts(outcome, tiny);
      return `${time - 1000}.${sequence}`;
    });
  };
  test('wait: returns the delay, and refuses beyond maxMs', () => {
    expect(run({ kind: 'wait', maxMs: 3 }, 9, 9, 9, 9, 9, 10, 8, 7, 6, 10)).toEqual([
      '9.0',
      '9.1',
      '9.2',
      '9.3',
      { kind: 'wait', ms: 1 },
      '10.0',
      { kind: 'wait', ms: 2 },
      { kind: 'wait', ms: 3 },
      { kind: 'refused', why: 'clock', ms: 4 },
      '10.1',
    ]);
  });
  test('borrow: runs ahead of the clock by at most maxMs', () => {
    expect(run({ kind: 'borrow', maxMs: 2 }, 9, 8, 7, 7, 7, 8, 8, 6, 10, 10)).toEqual([
      '9.0',
      '9.1',
      '9.2',
      '9.3',
      { kind: 'wait', ms: 3 },
      '10.0',
      '10.1',
      { kind: 'refused', why: 'clock', ms: 4 },
      '10.2',
      '10.3',
    ]);
    expect(run({ kind: 'borrow', maxMs: 2 }, ...Array.from({ length: 13 }, () => 5)).slice(-2)).toEqual([
      '7.3',
      { kind: 'wait', ms: 3 },
    ]);
  });
  test('refuse: refuses any step back, and waits for the next unit', () => {
    expect(run({ kind: 'refuse' }, 9, 8, 9, 9, 9, 9)).toEqual([
      '9.0',
      { kind: 'refused', why: 'clock', ms: 1 },
      '9.1',
      '9.2',
      '9.3',
      { kind: 'wait', ms: 1 },
    ]);
  });
  test('the wait accounts for fractions of a unit', () => {
    const generator = new Snowflake({ worker: 1, layout: { ...tiny, unitMs: 10, sequenceBits: 1 } });
    for (let i = 0; i < 2; i++) generator.next(at(1033));
    expect(generator.next(at(1033))).toEqual({ kind: 'wait', ms: 7 });
    expect(generator.next(at(1040)).kind).toBe('id');
  });
});

test('ids are monotonic and within the borrowing limit for any clock and policy', async () => {
  const policy = fc.oneof(
    fc.record({ kind: fc.constantFrom('wait', 'borrow' as const), maxMs: fc.nat(4) }),
    fc.constant({ kind: 'refuse' as const }),
  );
  await fc.assert(
    fc.property(policy, fc.array(fc.nat(8), { maxLength: 80 }), (clock, times) => {
      const generator = new Snowflake({ worker: 2, layout: tiny, clock });
      let last: SnowflakeId | undefined;
      for (const ms of times) {
        let now = 1000 + ms;
        let outcome = generator.next(at(now));
        // It may wait twice: for the clock to catch up, and again if that unit's sequence is exhausted.
        for (let turn = 0; outcome.kind === 'wait'; turn++) {
          expect(turn).toBeLessThan(2);
          expect(outcome.ms).toBeGreaterThan(0);
          now += outcome.ms;
          outcome = generator.next(at(now));
        }
        if (outcome.kind === 'refused') continue;
        if (last !== undefined) expect(outcome.compare(last)).toBeGreaterThan(0);
        last = outcome;
        const ahead = clock.kind === 'borrow' ? clock.maxMs : 0;
        expect(snowflakeParts(outcome, tiny).time - now).toBeLessThanOrEqual(ahead);
      }
    }),
    { numRuns: 300 },
  );
});

describe('a reused worker id', () => {
  test('starts after the reservation of its previous holder, even if the clock is behind', () => {
    const first = new Snowflake({ worker: 1, layout: tiny });
    const used = idOf(first.next(at(1010)));
    expect(first.usedUntil).toBe(1010);
    const second = new Snowflake({ worker: 1, layout: tiny, notBefore: first.usedUntil! });
    expect(second.next(at(1007))).toEqual({ kind: 'wait', ms: 3 });
    expect(second.next(at(1010))).toEqual({ kind: 'wait', ms: 1 });
    expect(idOf(second.next(at(1011))).compare(used)).toBeGreaterThan(0);
    expect(new Snowflake({ worker: 1, layout: tiny, notBefore: at(5) }).usedUntil).toBeUndefined();
  });
  test('uses no timestamp beyond the reservation', () => {
    const generator = new Snowflake({
      worker: 1,
      layout: tiny,
      notAfter: at(1010),
      clock: { kind: 'borrow', maxMs: 9 },
    });
    for (let i = 0; i < 4; i++) expect(generator.next(at(1010)).kind).toBe('id');
    expect(generator.next(at(1010))).toEqual({ kind: 'refused', why: 'reserved', ms: 1 });
    expect(generator.next(at(1013))).toEqual({ kind: 'refused', why: 'reserved', ms: 3 });
    generator.reserve(at(1013));
    expect(generator.next(at(1013)).kind).toBe('id');
  });
});

test('rejects NaN for notBefore and notAfter', () => {
  const nothing = WallTime.of(Number.NaN);
  expect(() => new Snowflake({ worker: 1, notAfter: nothing })).toThrow(
    'notAfter must be a finite number of milliseconds, not NaN',
  );
  expect(() => new Snowflake({ worker: 1, notBefore: nothing })).toThrow(
    'notBefore must be a finite number of milliseconds',
  );
  expect(() => new Snowflake({ worker: 1 }).reserve(nothing)).toThrow(
    'notAfter must be a finite number of milliseconds',
  );
});

describe('snowflakeParts', () => {
  const parts = { time: 1_462_015_105_796, worker: 32, sequence: 7 };

  test('decodes a bigint or a decimal string', () => {
    expect(snowflakeParts(175928847299117063n, DISCORD_LAYOUT)).toEqual(parts);
    expect(snowflakeParts('175928847299117063', DISCORD_LAYOUT)).toEqual(parts);
  });

  test.each([175_928_847_299_117_060, 'x', -1n, 2n ** 64n, undefined, null])('rejects the invalid id %s', (id) => {
    expect(() => snowflakeParts(id as unknown as string)).toThrow(/^id must be a SnowflakeId, or an integer/);
  });
});

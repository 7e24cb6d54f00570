import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { simulated } from '../platform/simulated.fixture.ts';
import { hybridClock, snowflake, ulid, uuidv7 } from './index.ts';

beforeEach(() => void vi.useFakeTimers({ now: Date.UTC(2030, 0, 1) }));
afterEach(() => void vi.useRealTimers());

const isAscending = (ids: readonly string[]): boolean => ids.every((id, i) => i === 0 || ids[i - 1]! < id);

describe.each([
  ['ulid', () => ulid, /^[0-9A-HJKMNP-TV-Z]{26}$/],
  ['uuidv7', () => uuidv7, /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/],
  ['snowflake', () => snowflake({ worker: 3 }), /^\d{19}$/],
] as const)('%s', (_name, makerOf, shape) => {
  test('ids increase, even when the clock is set back by years', () => {
    const next = makerOf();
    const ids = Array.from({ length: 10_000 }, () => next());
    vi.setSystemTime(Date.UTC(2001, 0, 1));
    ids.push(...Array.from({ length: 10_000 }, () => next()));
    vi.setSystemTime(Date.UTC(2031, 0, 1));
    ids.push(next());
    expect(ids.every((id) => shape.test(id))).toBe(true);
    expect(isAscending(ids)).toBe(true);
  });
});

describe('snowflake', () => {
  test('two generators with the same worker id produce no duplicates', () => {
    const ids = Array.from({ length: 100 }, () => snowflake({ worker: 7 })());
    expect(new Set(ids).size).toBe(100);
    expect(isAscending(ids)).toBe(true);
  });
  test('ids are greater than `after`, regardless of the clock', () => {
    const last = snowflake({ worker: 8 })();
    vi.setSystemTime(Date.UTC(2029, 0, 1));
    const next = snowflake({ worker: 9, after: last });
    expect(isAscending([last, next(), next()])).toBe(true);
  });
  test('requires a valid worker id', () => {
    expect(() => snowflake({} as { worker: number })).toThrow(
      'snowflake: worker is required and must be an integer from 0',
    );
    expect(() => snowflake({ worker: 1024 })).toThrow('that no other process uses, not 1024');
  });
});

describe('hybridClock', () => {
  test('after() is later than the received timestamp, even when the local clock is behind', () => {
    const [ahead, behind] = [hybridClock(), hybridClock()];
    vi.setSystemTime(Date.UTC(2030, 0, 1) + 30_000);
    const sent = ahead.now();
    vi.setSystemTime(Date.UTC(2030, 0, 1));
    const times = [behind.now(), sent, behind.after(sent), behind.now()];
    expect(isAscending(times)).toBe(true);
    expect(behind.millisecondsOf(times[3]!)).toBe(Date.UTC(2030, 0, 1) + 30_000);
  });
  test('rejects a timestamp that is malformed or too far ahead', () => {
    const sent = hybridClock().now();
    vi.setSystemTime(Date.UTC(2029, 0, 1));
    expect(() => hybridClock().after(sent)).toThrow('ms ahead of this clock, more than aheadMaxMs (60000)');
    expect(() => hybridClock().after('noon')).toThrow('expected a timestamp from a hybrid clock, not "noon"');
  });
});

test('in a simulation, ids use its clock and random source', async () => {
  vi.useRealTimers();
  const made = (): Promise<string[]> => simulated(async (env) => [ulid({ env }), ulid({ env }), uuidv7({ env })]);
  expect(await made()).toEqual(await made());
});

test('id functions can be passed to Array.map', () => {
  const rows = [{ name: 'tea' }, { name: 'milk' }];
  expect(new Set([...rows.map(ulid), ...rows.map(uuidv7)]).size).toBe(4);
});

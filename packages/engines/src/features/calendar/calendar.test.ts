import { describe, expect, test } from 'vitest';
import { calendarOf, type ScheduleOptions } from './calendar.ts';

async function times(options: ScheduleOptions, from: string, count: number): Promise<string[]> {
  const calendar = await calendarOf(options);
  const found: string[] = [];
  for (let at = Date.parse(from); found.length < count;) {
    at = calendar.next(at)!;
    expect([calendar.last(at), calendar.last(at + 999)]).toEqual([at, at]);
    found.push(new Date(at).toISOString().slice(0, 16));
  }
  return found;
}

describe('a calendar', () => {
  test('runs a time that daylight saving skips after the gap, and a repeated time once', async () => {
    const berlin = { cron: '30 2 * * *', timeZone: 'Europe/Berlin' };
    expect(await times(berlin, '2026-03-28T00:00Z', 3)).toEqual([
      '2026-03-28T01:30',
      '2026-03-29T01:00',
      '2026-03-30T00:30',
    ]);
    expect(await times(berlin, '2026-10-24T00:00Z', 3)).toEqual([
      '2026-10-24T00:30',
      '2026-10-25T00:30',
      '2026-10-26T01:30',
    ]);
  });

  test.each([
    ['0 9 1,15 * 5', '01-02 01-09 01-15 01-16', 'either day'],
    ['0 9 15,*/10 * 1', '01-05 01-11 01-12 01-15', 'either day'],
    ['0 9 1-7 * */7', '01-04 02-01 03-01 04-05', 'both days'],
    ['0 0 9 */31,1-7 * mon', '01-05 02-02 03-02 04-06', 'both days'],
    ['0 9 * * 0-sun', '01-04 01-11 01-18 01-25', 'Sundays'],
    ['0 9 L * *', '01-31 02-28 03-31 04-30', 'the last day'],
    ['0 9 15W * *', '01-15 02-16 03-16 04-15', 'the nearest weekday'],
    ['0 9 * * MON#1', '01-05 02-02 03-02 04-06', 'the first Monday'],
    ['0 9 * * FRI-SUN,MON', '01-02 01-03 01-04 01-05', 'long weekends'],
    ['0 9 13 * *', '01-13 02-13 03-13 04-13', 'that day'],
    ['0 9 31 * *', '01-31 03-31 05-31 07-31', 'no short months'],
  ])('%s matches the same days as in crontab: %s, %s', async (cron, expected) => {
    const found = await times({ cron }, '2026-01-01T10:00Z', 4);
    expect(found.map((time) => time.slice(5, 10)).join(' ')).toBe(expected);
  });

  test('includes every hour of the day on which clocks go back', async () => {
    const hourly = { cron: '0 * * * *', timeZone: 'Europe/Berlin' };
    expect(await times(hourly, '2026-10-24T23:00Z', 3)).toEqual([
      '2026-10-25T00:00',
      '2026-10-25T01:00',
      '2026-10-25T02:00',
    ]);
  });

  test.each([
    ['*/20 2 * * *', '01:00 00:00', '00:00 00:20 00:40 01:00 01:20 01:40 01:00'],
    ['0 */2 * * *', '01:00 02:00 04:00', '00:00 03:00 05:00'],
    ['0 2-3 * * *', '01:00 00:00', '00:00 02:00 01:00'],
    ['0 0-23 * * *', '00:00 01:00 02:00', '00:00 01:00 02:00'],
    ['0 30 1,2 * * *', '00:30 01:00 23:30', '00:30 00:30'],
    ['* 2 * * *', '01:00 00:00 00:01', '00:00 00:01'],
    ['@hourly', '00:00 01:00 02:00', '00:00 01:00 02:00'],
  ])('%s runs on both clock-change days in Berlin, and not too often', async (cron, spring, autumn) => {
    const berlin = { cron, timeZone: 'Europe/Berlin' };
    const from = async (at: string, expected: string): Promise<string> =>
      (await times(berlin, at, expected.split(' ').length)).map((time) => time.slice(11)).join(' ');
    expect([await from('2026-03-28T23:45Z', spring), await from('2026-10-24T23:45Z', autumn)]).toEqual([
      spring,
      autumn,
    ]);
  });

  test('a step in the seconds field does not repeat a minute in autumn', async () => {
    const berlin = { cron: '*/30 30 2 * * *', timeZone: 'Europe/Berlin' };
    expect(await times(berlin, '2026-10-24T23:00Z', 3)).toEqual([
      '2026-10-25T00:30',
      '2026-10-25T00:30',
      '2026-10-26T01:30',
    ]);
  });

  test.each([
    ['30 23 * * *', '27T01:30 28T01:00 29T00:30 30T00:30'],
    ['*/20 23 * * *', '27T01:00 27T01:20 27T01:40 28T01:00 29T00:00'],
    ['30 23 27 3 *', '28T01:00'],
    ['0 30 23 27 3 * 2027', '28T01:00'],
    ['30 23,0 * * *', '27T01:30 27T02:30 28T01:00 28T01:30'],
    ['@daily', '27T02:00 28T01:00 29T01:00'],
  ])('%s skips no day in Greenland, where the hour before midnight is skipped', async (cron, expected) => {
    const found = await times({ cron, timeZone: 'America/Nuuk' }, '2027-03-27T00:45Z', expected.split(' ').length);
    expect(found.map((time) => time.slice(8)).join(' ')).toBe(expected);
  });

  test('defaults to UTC, whatever the time zone of the process', async () => {
    const before = process.env['TZ'];
    process.env['TZ'] = 'Asia/Tokyo';
    try {
      expect(await times({ cron: '0 3 * * *' }, '2026-01-01T00:00Z', 1)).toEqual(['2026-01-01T03:00']);
    } finally {
      if (before === undefined) delete process.env['TZ'];
      else process.env['TZ'] = before;
    }
  });

  test('aligns an interval to the epoch', async () => {
    expect(await times({ everyMs: 900_000 }, '2026-01-01T00:07Z', 2)).toEqual(['2026-01-01T00:15', '2026-01-01T00:30']);
  });

  test.each<[ScheduleOptions, string]>([
    [{}, 'a cron job needs either cron or everyMs'],
    [{ cron: '0 3 * * *', everyMs: 1 }, 'a cron job needs either cron or everyMs'],
    [{ everyMs: 0 }, 'everyMs must be a number > 0, not 0'],
    [{ everyMs: 1000, timeZone: 'UTC' }, 'timeZone applies only to cron'],
    [{ cron: '61 * * * *' }, "cron must be an expression such as '0 3 * * *', not '61 * * * *'"],
    [{ cron: 'nightly' }, "cron must be an expression such as '0 3 * * *', not 'nightly'"],
    [{ cron: '0 6:30 * * *' }, "cron must be an expression such as '30 6 * * *'"],
    [{ cron: '? 3 * * *' }, 'cron may have "?" only as the day'],
    [{ cron: '0 0 30 2 *' }, "cron '0 0 30 2 *' never matches any date"],
    [
      { cron: '0 3 * * *', timeZone: 'Mars/Base' },
      "timeZone must be an IANA name such as 'Europe/Berlin', not 'Mars/Base'",
    ],
  ])('rejects %o with the reason', async (options, message) => {
    await expect(calendarOf(options)).rejects.toMatchObject({
      code: 'invalid-argument',
      message: expect.stringContaining(message),
    });
  });
});

test.each([1000 / 3, 60_000 / 7, 100.1])('yields each multiple of %f ms once', async (everyMs) => {
  const calendar = await calendarOf({ everyMs });
  for (let [i, at] = [0, calendar.next(1.8e12)!]; i < 500; i++) {
    const next = calendar.next(at)!;
    expect(next - at).toBeCloseTo(everyMs, 2);
    expect([calendar.last(next), calendar.last(next - 1)]).toEqual([next, at]);
    at = next;
  }
});

import { expect, test } from 'vitest';
import { parseCalendar } from './calendar.ts';

function timesOf(cron: string, timeZone: string, from: string): number[] {
  const calendar = parseCalendar({ cron, timeZone });
  const times = [calendar.next(Date.parse(from))!];
  while (times.length < 16) times.push(calendar.next(times.at(-1)!)!);
  return times;
}

test.each([
  ['0/15 * * * *', '*/15 * * * *'],
  ['0/20 2 * * *', '*/20 2 * * *'],
  ['/15 * * * *', '*/15 * * * *'],
  ['5/20 * * * *', '5,25,45 * * * *'],
  ['0 0 0/6 * * *', '0 */6 * * *'],
  ['0 0 1/10 * MON', '0 0 1,11,21,31 * MON'],
  ['0 0 1 FEB/3 *', '0 0 1 2,5,8,11 *'],
  ['0 9 * * TUE/2', '0 9 * * 2,4,6'],
  ['0 9 1 * 0/3', '0 9 1 * 0,3,6'],
  ['0 9 * * FRI-MON', '0 9 * * 5,6,0,1'],
  ['0 9 * * 6-0', '0 9 * * 6,0'],
  ['0 9 * * 7-2', '0 9 * * 0,1,2'],
  ['0 9 * * WED,SAT-MON/2', '0 9 * * 1,3,6'],
  ['0 22-3 * * *', '0 22,23,0,1,2,3 * * *'],
  ['0 23-4/2 * * *', '0 23,1,3 * * *'],
  ['0 0 30-2 NOV-FEB *', '0 0 30,31,1,2 11,12,1,2 *'],
  ['0 9 * * Monday - friday', '0 9 * * 1-5'],
  ['0 9 * Sept,january Tues, THURS', '0 9 * 1,9 2,4'],
  ['0 9 * * 1\u20135', '0 9 * * 1-5'],
  ['0 0 12 * * ?', '0 12 * * *'],
  ['0 0 12 15 * ? *', '0 12 15 * *'],
  ['0 0 12 ? * MON#2', '0 12 * * MON#2'],
  ['0 12 ? * FRI-MON', '0 12 * * 5,6,0,1'],
])('%s means %s, also when the clocks change', (typed, standard) => {
  for (const from of ['2027-03-27T22:00Z', '2027-10-30T22:00Z'])
    expect(timesOf(typed, 'Europe/Berlin', from)).toEqual(timesOf(standard, 'Europe/Berlin', from));
});

test.each([
  ['0 0 12 ? * 2', 'write weekdays by name'],
  ['0 12 ? * MON,6L', 'write weekdays by name'],
  ['0 12 * * ? *', 'Omit the year'],
  ['0 9 * * MON/2', 'include Sunday in some cron dialects'],
  ['0 0 28-3/2 * *', 'depend on the length of the month'],
  ['0 0 0/2 * *', 'must be an expression'],
  ['0 25-2 * * *', 'must be an expression'],
  ['0 22-2/0 * * *', 'must be an expression'],
  ['0 9 * * MONTH', 'must be an expression'],
  ['2027-02-30T03:00', 'must be an expression'],
])('%s is refused', (cron, message) => {
  expect(() => parseCalendar({ cron })).toThrow(message);
});

test('a schedule is stored as it was typed', () => {
  expect(parseCalendar({ cron: '0/15 * * * *' }).text).toBe('0/15 * * * * UTC');
});

import { expect, test } from 'vitest';
import { parseTime } from './times.ts';

test('a date is midnight in UTC, and a time has an offset', () => {
  expect(parseTime('2028-02-29')).toEqual(new Date(Date.UTC(2028, 1, 29)));
  expect(parseTime('2027-03-01T00:30+01:00')).toEqual(new Date(Date.UTC(2027, 1, 28, 23, 30)));
});

test.each(['2027-02-30', '2027-04-31T10:00Z', '2027-13-01', '2027-01-05T10:00', 'yesterday'])(
  '%s is no time',
  (text) => {
    expect(parseTime(text)).toBeUndefined();
  },
);

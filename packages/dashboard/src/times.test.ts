import { expect, test } from 'vitest';
import { parseTime } from './times.ts';

const NOW = new Date(2030, 2, 1, 17, 0);
const HOUR_MS = 3_600_000;

test.each([
  ['16:40', new Date(2030, 2, 1, 16, 40)],
  [' 9:05:30 ', new Date(2030, 2, 1, 9, 5, 30)],
  ['4pm', new Date(2030, 2, 1, 16)],
  ['12:30 AM', new Date(2030, 2, 1, 0, 30)],
  ['today', new Date(2030, 2, 1)],
  ['Yesterday 23:50', new Date(2030, 1, 28, 23, 50)],
  ['2027-01-08 9:00', new Date(2027, 0, 8, 9)],
  ['2027/1/8', new Date(2027, 0, 8)],
  ['2028-02-29T10:00', new Date(2028, 1, 29, 10)],
])('%j is a local time', (text, at) => {
  expect(parseTime(text, NOW)).toEqual({ at, dependsOn: 'zone' });
});

test.each([
  ['now', 0],
  ['1h', 1],
  ['-90m', 1.5],
  ['1h 30min', 1.5],
  ['2 days ago', 48],
  ['3 Hours', 3],
  ['1w', 168],
  ['last hour', 1],
  ['the past 2 days', 48],
  ['an hour ago', 1],
])('%j is an age', (text, hours) => {
  expect(parseTime(text, NOW)).toEqual({ at: new Date(Number(NOW) - hours * HOUR_MS), dependsOn: 'now' });
});

test.each([
  ['2030-01-31 12:00:00 +01:00', '2030-01-31T11:00Z'],
  ['2030-01-31T12:00:07.25Z', '2030-01-31T12:00:07.250Z'],
  ['2030-01-31 12:00:00.123456-0330', '2030-01-31T15:30:00.123Z'],
  ['2030-01-31 9:00 UTC+2', '2030-01-31T07:00Z'],
  ['2030-01-31 UTC', '2030-01-31T00:00Z'],
])('%j is the same time everywhere', (text, iso) => {
  expect(parseTime(text, NOW)).toEqual({ at: new Date(iso), dependsOn: 'nothing' });
});

test('a time of day with an offset is on the day that it is there', () => {
  expect(parseTime('9:00 +02:00', new Date('2030-01-31T23:00Z'))?.at).toEqual(new Date('2030-02-01T07:00Z'));
});

test('anything else is refused', () => {
  const texts = ['', '0', '42', 'soon', 'latest', 'Z', '24:00', '9:60', '13pm', '1 month', '01/02/2030', '99999999d'];
  const days = ['2030-02-30', '2030-13-01', '2030-01-00', '0030-01-01', '2030-01-31 9', '2030-01-31 9:00 +25:00'];
  for (const text of [...texts, ...days]) expect(parseTime(text, NOW), text).toBeUndefined();
});

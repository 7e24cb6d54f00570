import { expect, test } from 'vitest';
import { errorText } from '../../runtime/errors/error-details.ts';
import { calendarOf } from '../calendar/calendar.ts';
import {
  type AttemptResult,
  claim,
  dueAt,
  finish,
  type JobRules,
  register,
  requestRun,
  withPause,
} from './job-record.ts';

const HOUR_MS = 3_600_000;

test.each([
  [' 0  * * * *', HOUR_MS],
  ['0 */1 * * *', 3 * HOUR_MS],
])('after its cron changes to "%s", a job catches up only if just the whitespace differs', async (cron, due) => {
  const rulesOf = async (text: string): Promise<JobRules> => ({
    calendar: await calendarOf({ cron: text }),
    missed: 'last',
    attemptsMax: 1,
    historyMax: 1,
  });
  const [record, rules] = [register(undefined, await rulesOf('0 * * * *'), 1), await rulesOf(cron)];
  expect(dueAt(register(record, rules, 2.5 * HOUR_MS), rules, 2.5 * HOUR_MS)).toBe(due);
});

const hourly: JobRules = {
  calendar: await calendarOf({ everyMs: HOUR_MS }),
  missed: 'none',
  attemptsMax: 3,
  historyMax: 1,
};
const paused = withPause(register(undefined, hourly, 1), true, 1);

test.each<[AttemptResult, number | undefined]>([
  [{ kind: 'interrupted' }, 4],
  [{ kind: 'not-started' }, 4],
  [{ kind: 'failed', error: 'no', retryAfterMs: 0 }, undefined],
])('a run requested during a pause that ends with %j is due at %s', (end, due) => {
  const { record } = claim(requestRun(paused, hourly, 2), hourly, 3, 'mine');
  expect(dueAt(finish(record, 'mine', end, 4, hourly), hourly, 5)).toBe(due);
});

test.each([
  [HOUR_MS - 1, 'running'],
  [HOUR_MS + 1, 'missed'],
])('after a pause until %i, the run of the first hour is %s', (end, outcome) => {
  expect(claim(withPause(paused, false, end), hourly, HOUR_MS + 2, 'mine').record.runs).toMatchObject([{ outcome }]);
});

test('a repeated claim with the same token writes the same record again', () => {
  const first = claim(requestRun(paused, hourly, 2), hourly, 3, 'mine');
  const again = claim(first.record, hourly, 4, 'mine');
  expect(again).toEqual(first);
  expect(again.record).not.toBe(first.record);
});

test('instances with different time zone rules run a local time once', async () => {
  const rulesAs = async (timeZone: string): Promise<JobRules> => ({
    ...hourly,
    calendar: { ...(await calendarOf({ cron: '0 3 * * *', timeZone })), text: 'the same' },
  });
  const [early, late] = [await rulesAs('Etc/GMT+7'), await rulesAs('Etc/GMT+8')];
  const now = 10 * HOUR_MS;
  const record = finish(
    claim(register(undefined, early, 1), early, now, '1').record,
    '1',
    { kind: 'done' },
    now,
    early,
  );
  expect([dueAt(record, early, now), dueAt(record, late, now)]).toEqual([34 * HOUR_MS, 35 * HOUR_MS]);
});

test('two runs requested in one millisecond get different times, even if the history has dropped the first', () => {
  const now = 1.5 * HOUR_MS;
  const first = requestRun(register(undefined, hourly, 1), hourly, now);
  const done = finish(claim(first, hourly, now, 'a').record, 'a', { kind: 'done' }, now, hourly);
  const second = requestRun(claim(done, hourly, now, 'b').record, hourly, now);
  expect([...first.runs, ...second.runs].map((run) => run.scheduledAt)).toEqual([now, now + 1]);
});

test('extra runs overtake a scheduled time at most once', () => {
  const rules: JobRules = { ...hourly, missed: 'last', historyMax: 9 };
  let record = register(undefined, rules, 1);
  for (const now of [10, 20, 30].map((ms) => HOUR_MS + ms))
    record = finish(claim(requestRun(record, rules, now), rules, now, 'a').record, 'a', { kind: 'done' }, now, rules);
  expect(record.runs.map((run) => run.scheduledAt - HOUR_MS)).toEqual([10, 0, 30]);
});

test('a run requested just after a scheduled time does not make that time missed', () => {
  const now = HOUR_MS + 300;
  const asked = requestRun(register(undefined, hourly, 1), hourly, now);
  expect(claim(asked, hourly, now, 'a').run).toMatchObject({ scheduledAt: HOUR_MS });
});

test('a run requested under a clock far ahead does not affect the time of later ones', () => {
  const record = { ...paused, askedUntil: 1000 * HOUR_MS };
  expect(requestRun(record, hourly, 5).runs).toMatchObject([{ scheduledAt: 5 }]);
});

test('a long error is truncated between characters', () => {
  expect(errorText(new Error('🙂'.repeat(300)))).toBe(`Error: ${'🙂'.repeat(246)}…`);
});

test('only the three latest failed runs keep their error details', async () => {
  const calendar = await calendarOf({ cron: '0 * * * *' });
  const rules: JobRules = { calendar, missed: 'last', attemptsMax: 1, historyMax: 10 };
  let record = register(undefined, rules, 1);
  for (const hour of [1, 2, 3, 4]) {
    const result: AttemptResult = { kind: 'failed', error: new Error(`hour ${hour}`), retryAfterMs: 0 };
    record = finish(claim(record, rules, hour * HOUR_MS, 'token').record, 'token', result, hour * HOUR_MS, rules);
  }
  expect(record.runs.map(({ errorDetails }) => errorDetails?.message)).toEqual([
    undefined,
    'hour 2',
    'hour 3',
    'hour 4',
  ]);
});

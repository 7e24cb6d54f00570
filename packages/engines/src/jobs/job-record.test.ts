import { expect, test } from 'vitest';
import { calendarOf } from './calendar.ts';
import { dueAt, type JobRules, register } from './job-record.ts';

const HOUR_MS = 3_600_000;

test.each([
  [' 0  * * * *', HOUR_MS],
  ['0 */1 * * *', 3 * HOUR_MS],
])(
  'a job whose cron becomes "%s" makes up for what it has missed only if no more than blanks differ',
  async (cron, due) => {
    const rulesOf = async (text: string): Promise<JobRules> => ({
      calendar: await calendarOf({ cron: text }),
      missed: 'last',
      attemptsMax: 1,
      historyMax: 1,
    });
    const [record, rules] = [register(undefined, await rulesOf('0 * * * *'), 1), await rulesOf(cron)];
    expect(dueAt(register(record, rules, 2.5 * HOUR_MS), rules, 2.5 * HOUR_MS)).toBe(due);
  },
);

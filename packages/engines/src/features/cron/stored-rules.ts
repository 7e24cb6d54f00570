import { type Calendar, calendarOf, scheduleOf } from '../calendar/calendar.ts';
import type { Declaration, JobRecord, JobRules } from './job-record.ts';
import { COUNT_MAX } from './options.ts';

/** For a record that an older version wrote. With these, a change discards no run and no history. */
const UNDECLARED: Declaration = { missed: 'all', attemptsMax: COUNT_MAX, historyMax: COUNT_MAX };

/** Reconstructs the rules of jobs from their records, for a process that has not declared them. */
export class StoredRules {
  /** Many jobs usually share a few schedules, and a cron expression is slow to parse. */
  readonly #calendars = new Map<string, Promise<Calendar>>();

  async of({ schedule, declared = UNDECLARED }: JobRecord): Promise<JobRules> {
    const calendar = this.#calendars.getOrInsertComputed(schedule, () => calendarOfText(schedule));
    return { ...declared, calendar: await calendar };
  }
}

/** A schedule that this process cannot evaluate, such as one in an unknown time zone, has no times. */
async function calendarOfText(text: string): Promise<Calendar> {
  try {
    return await calendarOf(scheduleOf(text));
  } catch {
    return { text, next: () => undefined, last: () => undefined };
  }
}

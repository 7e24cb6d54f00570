import type { ScheduleOptions } from '@quorate/engines';

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
] as const;

export function scheduleText({ cron, timeZone = 'UTC', everyMs }: ScheduleOptions): string {
  if (everyMs === undefined) return `${cron} ${timeZone}`;
  const [unit, ms] = UNITS.find(([, ms]) => everyMs % ms === 0) ?? ['ms', 1];
  return `every ${everyMs / ms} ${unit}`;
}

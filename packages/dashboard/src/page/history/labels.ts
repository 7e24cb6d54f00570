/** The texts of axes and legends. Times are in the browser's zone. */
import type { Chart } from '../../views.ts';
import { formatDuration, UNITS } from '../views/format.ts';

const ROUND = [1, 2, 5];
const multiples = (factors: readonly number[], size: number): number[] => factors.map((factor) => factor * size);

/** The distances between ticks that an axis may have. */
export const COUNT_STEPS: number[] = Array.from({ length: 15 }, (_, power) => multiples(ROUND, 10 ** power)).flat();
export const DURATION_STEPS: number[] = [
  ...COUNT_STEPS.filter((step) => step < 1000),
  ...multiples([...ROUND, 10, 15, 30], 1000),
  ...multiples([...ROUND, 10, 15, 30], 60_000),
  ...multiples([1, 2, 3, 6, 12], 3_600_000),
  ...multiples(COUNT_STEPS.slice(0, 15), 86_400_000),
];

const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

export const countTicks = (ticks: readonly number[]): string[] => ticks.map((tick) => COMPACT.format(tick));

/** All ticks have the same unit: the largest that the highest reaches, and in which one decimal is exact. */
export function durationTicks(ticks: readonly number[]): string[] {
  const [unit, size] = UNITS.find(
    ([, size]) => size <= ticks.at(-1)! && ticks.every((tick) => (10 * tick) % size === 0),
  ) ?? ['ms', 1];
  return ticks.map((tick) => (tick === 0 ? '0' : `${tick / size} ${unit}`));
}

const CLOCK = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' });
const DAY = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });

/** Midnight is labelled with its date. */
export const timeTicks = (ticks: readonly number[]): string[] =>
  ticks.map((atMs) => (CLOCK.format(atMs) === '00:00' ? DAY : CLOCK).format(atMs));

export const formatInterval = (startMs: number, lengthMs: number): string =>
  `${DAY.format(startMs)}, ${CLOCK.format(startMs)} to ${CLOCK.format(startMs + lengthMs)}`;

export function formatValue(unit: Chart['unit'], value: number | null): string {
  if (value === null) return 'not measured';
  return unit === 'count' ? value.toLocaleString('en') : formatDuration(value);
}

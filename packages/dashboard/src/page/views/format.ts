export const UNITS: readonly (readonly [unit: string, sizeMs: number])[] = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
];

/** Formats a duration in its largest unit: `40 ms`, `1.5 s`, `12 min`. */
export function formatDuration(ms: number): string {
  const [unit, size] = UNITS.find(([, size]) => ms >= size) ?? ['ms', 1];
  const amount = ms / size;
  return `${Number(amount.toFixed(amount < 10 ? 1 : 0))} ${unit}`;
}

/** Formats a time relative to `nowMs`: `5 min ago`, `in 2 h`. */
export function formatRelative(atMs: number, nowMs: number): string {
  const exactMs = Math.round(Math.abs(atMs - nowMs) / 1000) * 1000;
  // Tenths of a minute would change with every refresh.
  const ms = exactMs < 60_000 ? exactMs : exactMs - (exactMs % 60_000);
  if (ms === 0) return 'now';
  return atMs < nowMs ? `${formatDuration(ms)} ago` : `in ${formatDuration(ms)}`;
}

/** The browser's time zone, such as `Europe/Berlin`. */
export const ZONE: string = Intl.DateTimeFormat().resolvedOptions().timeZone;

const pad = (number: number): string => String(number).padStart(2, '0');

function offsetAt(date: Date): string {
  const minutes = -date.getTimezoneOffset();
  return `${minutes < 0 ? '-' : '+'}${pad(Math.floor(Math.abs(minutes) / 60))}:${pad(Math.abs(minutes) % 60)}`;
}

/** Formats a local time in a form that every time field accepts: `2030-01-31 12:00:00 +01:00`. */
export function formatExact(atMs: number): string {
  const date = new Date(atMs);
  const day = `${date.getFullYear()}-${pad(date.getMonth() + 1)}-${pad(date.getDate())}`;
  return `${day} ${[date.getHours(), date.getMinutes(), date.getSeconds()].map(pad).join(':')} ${offsetAt(date)}`;
}

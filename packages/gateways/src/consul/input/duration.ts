const UNIT_MS: Readonly<Record<string, number>> = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1e3, m: 6e4, h: 36e5 };
const PART = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h)/gy;
const LENGTH_MAX = 64;

/**
 * Parses a duration in Go's syntax, such as `1m30s`, to milliseconds. Returns undefined if it is invalid or negative.
 */
export function parseDuration(text: string): number | undefined {
  if (text === '0') return 0;
  if (text === '' || text.length > LENGTH_MAX) return undefined;
  let [totalMs, length] = [0, 0];
  for (const [part, amount, unit] of text.matchAll(PART)) {
    totalMs += Number(amount) * UNIT_MS[unit!]!;
    length += part.length;
  }
  return length === text.length ? totalMs : undefined;
}

const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
const PART = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h|d)/gy;
const LENGTH_MAX = 64;

/**
 * Parses a duration such as `1m30s` to milliseconds. The syntax is Go's, plus `d` for days. Returns undefined if the
 * text is invalid or negative.
 */
export function parseDuration(text: string): number | undefined {
  if (text === '0') return 0;
  if (text === '' || text.length > LENGTH_MAX) return undefined;
  let totalMs = 0;
  let length = 0;
  for (const [part, amount, unit] of text.matchAll(PART)) {
    totalMs += Number(amount) * UNIT_MS[unit!]!;
    length += part.length;
  }
  return length === text.length ? totalMs : undefined;
}

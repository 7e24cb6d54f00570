/** Formats a floating-point number as Redis does. */
export function formatNumber(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return 'inf';
  if (value === Number.NEGATIVE_INFINITY) return '-inf';
  return Math.abs(value) >= 1e17 ? value.toExponential() : String(value);
}

/** Numbers that are likely to be invalid: not finite, negative, fractional or too large. */
const INVALID_NUMBERS = [
  Number.NaN,
  Number.POSITIVE_INFINITY,
  Number.NEGATIVE_INFINITY,
  -1,
  0.5,
  2 ** 31,
  2 ** 53,
  1e300,
] as const;

/** An input and a time, in which the field `name` (or the time, if `name` is `now`) was replaced with `value`. */
interface InvalidInput<I> {
  readonly input: I;
  readonly now: number;
  readonly name: string;
  readonly value: number;
}

/**
 * Replaces one numeric field of `input`, or the time, with an invalid number. `random(n)` returns an integer from 0 to
 * n − 1.
 */
export function withInvalidNumber<I extends object>(
  input: I,
  now: number,
  random: (bound: number) => number,
): InvalidInput<I> {
  const names = Object.keys(input).filter((name) => typeof (input as Record<string, unknown>)[name] === 'number');
  const name = names[random(names.length + 1)];
  // Only NaN is tried for the time. A clock that jumps would affect later calls too, not just this one.
  if (name === undefined) return withInvalidTime(input);
  const value = INVALID_NUMBERS[random(INVALID_NUMBERS.length)]!;
  return { input: { ...input, [name]: value }, now, name, value };
}

export const withInvalidTime = <I>(input: I): InvalidInput<I> => ({
  input,
  now: Number.NaN,
  name: 'now',
  value: Number.NaN,
});

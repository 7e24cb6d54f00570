/** Lua 5.1 converts numbers with the C library. These functions reproduce `strtod`, `strtoul`, `%.14g` and `pow`. */

const DIGITS = 14;
const DECIMAL = /^(\d+(\.\d*)?|\.\d+)(e[-+]?\d+)?$/;
const HEXADECIMAL = /^0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?(?:p([-+]?\d+))?$/;
const UINT64_MAX = 2n ** 64n - 1n;
/** With more digits than this, a number in any base overflows 64 bits. */
const UINT64_DIGITS = 64;
/** The digits of a quotient that are enough to round it correctly. */
const QUOTIENT_DIGITS = 40;

/** Returns the sign and the lower-case rest of a C string, without surrounding white space. */
function splitSign(text: string): { readonly isNegative: boolean; readonly body: string } {
  const isSpace = (at: number): boolean => ' \t\n\v\f\r'.includes(text[at]!);
  let [start, end] = [0, text.includes('\0') ? text.indexOf('\0') : text.length];
  while (start < end && isSpace(start)) start += 1;
  while (start < end && isSpace(end - 1)) end -= 1;
  const hasSign = text[start] === '-' || text[start] === '+';
  return { isNegative: text[start] === '-', body: text.slice(start + Number(hasSign), end).toLowerCase() };
}

/** Converts a string as `tonumber` does. Returns undefined if it is not a number. */
export function stringToNumber(text: string): number | undefined {
  const { isNegative, body } = splitSign(text);
  const magnitude = unsignedNumber(body);
  return magnitude !== undefined && isNegative ? -magnitude : magnitude;
}

function unsignedNumber(body: string): number | undefined {
  if (DECIMAL.test(body)) return Number(body);
  if (body === 'inf' || body === 'infinity') return Number.POSITIVE_INFINITY;
  if (/^nan(\(\w*\))?$/.test(body)) return Number.NaN;
  const [, whole, fraction = '', power = '0'] = HEXADECIMAL.exec(body) ?? [];
  if (whole === undefined) return undefined;
  const digits = (whole + fraction).replace(/^0+/, '');
  if (digits === '') return 0;
  // Digits beyond the precision of a double matter only in whether any of them is non-zero.
  const mantissa = digits.slice(0, 20) + (digits.length <= 20 ? '' : /[^0]/.test(digits.slice(20)) ? '1' : '0');
  const exponent = Number(power) + 4 * (digits.length - mantissa.length - fraction.length);
  // Two factors, because 2 ** exponent alone can overflow or underflow when the product does not.
  const half = Math.trunc(Math.max(-2000, Math.min(2000, exponent)) / 2);
  return Number(`0x${mantissa}`) * 2 ** half * 2 ** (exponent - half);
}

/** Converts a string as `tonumber` does with a base other than 10. Negative numbers wrap around 2^64. */
export function stringToInteger(text: string, base: number): number | undefined {
  const { isNegative, body } = splitSign(text);
  const digits = base === 16 ? body.replace(/^0x(?=.)/, '') : body;
  const last = (base - 1).toString(base);
  if (!new RegExp(base <= 10 ? `^[0-${last}]+$` : `^[0-9a-${last}]+$`).test(digits)) return undefined;
  let value = 0n;
  for (const digit of digits.replace(/^0+/, '').slice(0, UINT64_DIGITS + 1))
    value = value * BigInt(base) + BigInt(Number.parseInt(digit, base));
  return Number(value > UINT64_MAX ? UINT64_MAX : BigInt.asUintN(64, isNegative ? -value : value));
}

/** Formats a number other than NaN as `tostring` does. */
export function numberToString(value: number): string {
  if (value < 0 || Object.is(value, -0)) return `-${numberToString(-value)}`;
  if (value === Number.POSITIVE_INFINITY) return 'inf';
  if (Number.isInteger(value) && value < 10 ** DIGITS) return String(value);
  const [exact, exactPower] = value.toExponential(100).split('e') as [string, string];
  // C rounds an exact tie to an even digit, and JavaScript rounds it up.
  const roundsDown = /^[02468]50*$/.test(exact.slice(DIGITS));
  const rounded = roundsDown ? `${exact.slice(0, DIGITS + 1)}e${exactPower}` : value.toExponential(DIGITS - 1);
  const [mantissa, powerText] = rounded.split('e') as [string, string];
  const power = Number(powerText);
  if (power >= -4 && power < DIGITS) return String(Number(rounded));
  return `${mantissa.replace(/\.?0+$/, '')}e${power < 0 ? '-' : '+'}${String(Math.abs(power)).padStart(2, '0')}`;
}

/** The `^` operator. Powers of integers are computed exactly, because JavaScript's can be off in the last bit. */
export function power(base: number, exponent: number): number {
  if (base === 1 || (base === -1 && Math.abs(exponent) === Number.POSITIVE_INFINITY)) return 1;
  if (exponent === 0.5 && base > 0) return Math.sqrt(base);
  const estimate = base ** exponent;
  if (!Number.isInteger(base) || !Number.isInteger(exponent) || !Number.isFinite(estimate)) return estimate;
  if (estimate === 0 || base === -1 || exponent === 0) return estimate;
  const product = BigInt(base) ** BigInt(Math.abs(exponent));
  if (exponent > 0) return Number(product);
  const scale = String(product).length + QUOTIENT_DIGITS;
  return Number(`${10n ** BigInt(scale) / product}e-${scale}`);
}

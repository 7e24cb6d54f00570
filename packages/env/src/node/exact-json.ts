/** Parses the JSON that an operator has typed. `JSON.parse` would round some numbers without notice. */

/** Returns the significant digits of a decimal number, and the power of ten of the first. */
function decimalOf(text: string): string {
  const [, whole = '', fraction = '', exponent = '0'] = /^-?(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text) ?? [];
  const digits = (whole + fraction).replace(/^0+/, '');
  return digits === '' ? '0' : `${digits.replace(/0+$/, '')}e${Number(exponent) + digits.length - fraction.length}`;
}

/** An integer beyond the safe range may be printed like its text, but stands for several. */
const isExact = (value: number, source: string): boolean =>
  /^-?\d+$/.test(source)
    ? Number.isSafeInteger(value)
    : Number.isFinite(value) && decimalOf(source) === decimalOf(String(value));

/** Like `JSON.parse`, but throws a `RangeError` for a number that would be rounded. */
export function parseExactJson(text: string, revive?: (value: unknown) => unknown): unknown {
  return JSON.parse(text, (_name, value: unknown, context?: { readonly source?: string }) => {
    const source = context?.source;
    if (typeof value === 'number' && !isExact(value, source!))
      throw new RangeError(`the number ${source!.slice(0, 40)} would be rounded: pass it as a string`);
    return revive === undefined ? value : revive(value);
  });
}

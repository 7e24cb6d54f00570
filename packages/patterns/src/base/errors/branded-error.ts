/**
 * An error that `instanceof` also recognises if another copy of this package has created it. Bundlers make such copies:
 * Next.js has one in `instrumentation.ts` and one in its routes. A subclass takes part by setting its own `brand`.
 */
export class BrandedError extends Error {
  /** Identifies the class across copies. Unlike its name, it survives minification. */
  static readonly brand: string = 'quorate.Error';

  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: it is the subclass on the right of `instanceof`
    return isInstance(this, value);
  }
}

function isInstance(type: typeof BrandedError, value: unknown): boolean {
  if (Function.prototype[Symbol.hasInstance].call(type, value)) return true;
  if (!Object.hasOwn(type, 'brand')) return false;
  for (let each = Object.getPrototypeOf(Object(value)); each !== null; each = Object.getPrototypeOf(each))
    if (each.constructor?.brand === type.brand) return true;
  return false;
}

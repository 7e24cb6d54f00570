/**
 * Keeps statements below the server's `max_allowed_packet`. Bytes are sent as hexadecimal digits, so they count twice.
 */

/** The bytes of the values in one statement that every server with a limit of 4 MiB accepts. */
export const VALUES_MAX_BYTES: number = 1.5 * 2 ** 20;

/** Splits items in order, so that each part has at most `maxBytes` or a single item. */
export function inStatements<T>(
  items: readonly T[],
  sizeOf: (item: T) => number,
  maxBytes: number = VALUES_MAX_BYTES,
): T[][] {
  const parts: T[][] = [];
  let partBytes = Number.POSITIVE_INFINITY;
  for (const item of items) {
    const itemBytes = sizeOf(item);
    partBytes += itemBytes;
    if (partBytes <= maxBytes) parts.at(-1)!.push(item);
    else {
      parts.push([item]);
      partBytes = itemBytes;
    }
  }
  return parts;
}

/** The bytes of the strings among `values`. */
export const bytesIn = (values: readonly unknown[]): number =>
  values.reduce<number>((sum, value) => sum + (typeof value === 'string' ? Buffer.byteLength(value) : 0), 0);

/**
 * Binary strings store one byte (0 to 255) per UTF-16 code unit, so that byte sequences can serve as map keys. They
 * compare and hash like the bytes, at native string speed and with half the memory of arrays. Do not use them as text.
 */

/** Chunks up to this length are converted to a flat string in one call. Longer inputs are concatenated from chunks. */
const RUN = 128;
/** One reusable argument array per length: `fromCharCode.apply` is fastest on a plain array of the exact length. */
const runs: number[][] = Array.from({ length: RUN + 1 }, (_, length) => new Array<number>(length).fill(0));

function run(bytes: Uint8Array, start: number, length: number): string {
  const units = runs[length]!;
  for (let i = 0; i < length; i++) units[i] = bytes[start + i]!;
  return String.fromCharCode.apply(null, units);
}

/** The bytes from `start` to `end` as a binary string. O(length), copies. */
export function binaryFromBytes(bytes: Uint8Array, start: number = 0, end: number = bytes.length): string {
  if (end - start <= RUN) return run(bytes, start, end - start);
  let text = '';
  for (let at = start; at < end; at += RUN) text += run(bytes, at, Math.min(RUN, end - at));
  return text;
}

/**
 * Decodes at most `RUN` bytes as ASCII, or returns undefined if any is not ASCII. The result is a flat string; one
 * built by concatenation would have to be flattened on its first use as a key.
 */
export function asciiFromBytes(bytes: Uint8Array, start: number, length: number): string | undefined {
  const units = runs[length]!;
  for (let i = 0; i < length; i++) {
    const byte = bytes[start + i]!;
    if (byte >= 0x80) return undefined;
    units[i] = byte;
  }
  return String.fromCharCode.apply(null, units);
}

/** Converts a binary string to bytes. A code unit above 255 loses its high byte. */
export function bytesFromBinary(binary: string): Uint8Array {
  const bytes = new Uint8Array(binary.length);
  for (let i = 0; i < binary.length; i++) bytes[i] = binary.charCodeAt(i);
  return bytes;
}

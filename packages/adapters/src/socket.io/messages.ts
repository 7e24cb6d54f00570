/**
 * Messages as text. JSON has no bytes, which packets may hold anywhere: they stand there as texts that begin with a zero character, and texts that begin so themselves get a mark.
 */
const ZERO = '\0';
const BYTES = `${ZERO}b`;
const TEXT = `${ZERO}t`;
/** As JSON writes the zero character. */
const WRITTEN_ZERO = '\\u0000';

export function toText(message: object): string {
  return JSON.stringify(message, function (this: Record<string, unknown>, name, value: unknown) {
    // Before `toJSON`, which buffers have.
    const given = this[name];
    const bytes = bytesOf(given) ?? bytesOf(value);
    if (bytes !== undefined) return BYTES + bytes.toString('base64');
    return typeof value === 'string' && value.startsWith(ZERO) ? TEXT + value : value;
  });
}

export function fromText(text: string): unknown {
  if (!text.includes(WRITTEN_ZERO)) return JSON.parse(text);
  return JSON.parse(text, (_name, value: unknown) => {
    if (typeof value !== 'string' || !value.startsWith(ZERO)) return value;
    const rest = value.slice(BYTES.length);
    return value.startsWith(BYTES) ? Buffer.from(rest, 'base64') : rest;
  });
}

function bytesOf(value: unknown): Buffer | undefined {
  if (value instanceof ArrayBuffer) return Buffer.from(value);
  return ArrayBuffer.isView(value) ? Buffer.from(value.buffer, value.byteOffset, value.byteLength) : undefined;
}

/**
 * Messages as text. JSON has no bytes, which packets may hold anywhere: they stand there as texts that begin with a zero character, and texts that begin so themselves get a mark.
 */
const ZERO = '\0';
const BYTES = `${ZERO}b`;
const TEXT = `${ZERO}t`;
const DATE = `${ZERO}d`;
const NUMBER = `${ZERO}n`;
/** As JSON writes the zero character. */
const WRITTEN_ZERO = '\\u0000';

/** What is `for-clients` keeps dates and infinities: the parser of their server, which may be that of msgpack, says what becomes of them. */
export function toText(message: object, reader: 'for-clients' | 'for-servers' = 'for-servers'): string {
  const copies = new Map<object, object>();
  return JSON.stringify(message, function (this: Record<string, unknown>, name, value: unknown) {
    // Before `toJSON`.
    const given = this[name];
    const bytes = bytesOf(given) ?? bytesOf(value);
    if (bytes !== undefined) return BYTES + bytes.toString('base64');
    if (reader === 'for-clients') {
      // An application may have a `toJSON` of its own.
      if (given instanceof Date && !Number.isNaN(given.getTime()) && value === given.toISOString()) return DATE + value;
      if (typeof value === 'number' && !Number.isFinite(value)) return NUMBER + value;
    }
    if (typeof value === 'object' && value !== null) return withoutBuffers(value, copies);
    return typeof value === 'string' && value.startsWith(ZERO) ? TEXT + value : value;
  });
}

/** The `toJSON` of a buffer, which is called before any replacer, makes a number of each byte. `copies`: one for each object, so that a circle stays one. */
function withoutBuffers(holder: object, copies: Map<object, object>): object {
  if (!Object.values(holder).some((part) => Buffer.isBuffer(part))) return holder;
  const plain = (part: unknown): unknown =>
    Buffer.isBuffer(part) ? new Uint8Array(part.buffer, part.byteOffset, part.length) : part;
  const copy = (): object =>
    Array.isArray(holder)
      ? Array.from(holder, plain)
      : Object.fromEntries(Object.entries(holder).map(([name, part]) => [name, plain(part)]));
  if (!copies.has(holder)) copies.set(holder, copy());
  return copies.get(holder)!;
}

export function fromText(text: string): unknown {
  if (!text.includes(WRITTEN_ZERO)) return JSON.parse(text);
  return JSON.parse(text, (_name, value: unknown) => {
    if (typeof value !== 'string' || !value.startsWith(ZERO)) return value;
    const rest = value.slice(BYTES.length);
    if (value.startsWith(DATE)) return new Date(rest);
    if (value.startsWith(NUMBER)) return Number(rest);
    return value.startsWith(BYTES) ? Buffer.from(rest, 'base64') : rest;
  });
}

function bytesOf(value: unknown): Buffer | undefined {
  if (value instanceof ArrayBuffer) return Buffer.from(value);
  return ArrayBuffer.isView(value) ? Buffer.from(value.buffer, value.byteOffset, value.byteLength) : undefined;
}

/** Decodes the text files that people write: configuration, certificates, keys, passwords and histories. */
import { isUtf8 } from 'node:buffer';

/** A file is not text in a supported encoding. The message omits the file's name and never quotes its content. */
export class TextEncodingError extends Error {
  override readonly name = 'TextEncodingError';
}

/** Options of {@link decodeText}. */
export interface DecodeTextOptions {
  /**
   * Reads a file that is not valid UTF-8 as Latin-1, instead of throwing. The real encoding is unknown, so set this
   * only if the meaning of non-ASCII characters does not matter. Default: false.
   */
  readonly latin1Fallback?: boolean;
}

/**
 * Decodes a file as UTF-8 or UTF-16, with or without a byte order mark. Windows PowerShell writes UTF-16 by default.
 * Line endings are preserved.
 *
 * @throws TextEncodingError if the file is binary or in another encoding. No character is ever replaced.
 */
export function decodeText(bytes: Uint8Array, options: DecodeTextOptions = {}): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const byteOrder = utf16ByteOrder(buffer);
  const text = byteOrder === undefined ? fromUtf8(buffer, options) : fromUtf16(buffer, byteOrder);
  if (text.includes('\0')) throw new TextEncodingError(NOT_TEXT);
  // Files that were concatenated have a byte order mark at the start of each part.
  return text.replace(/^\ufeff+/gm, '');
}

const NOT_TEXT = 'the file is binary, is UTF-32, or mixes UTF-8 and UTF-16: save it as UTF-8 text';

function utf16ByteOrder([first, second]: Buffer): 'little' | 'big' | undefined {
  if (first === undefined || second === undefined) return undefined;
  // Without a byte order mark, rely on the first character being ASCII: in UTF-16, one of its bytes is 0.
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'little';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'big';
  return undefined;
}

function fromUtf16(buffer: Buffer, byteOrder: 'little' | 'big'): string {
  if (buffer.length % 2 === 0) {
    const text = (byteOrder === 'little' ? buffer : Buffer.from(buffer).swap16()).toString('utf16le');
    if (!/\p{Surrogate}/u.test(text)) return text;
  }
  throw new TextEncodingError('the file starts as UTF-16, but is truncated or mixes encodings: save it as UTF-8 text');
}

function fromUtf8(buffer: Buffer, { latin1Fallback }: DecodeTextOptions): string {
  if (isUtf8(buffer)) return buffer.toString('utf8');
  if (buffer.includes(0)) throw new TextEncodingError(NOT_TEXT);
  const text = buffer.toString('latin1');
  if (latin1Fallback === true) return text.replace(/^\xef\xbb\xbf/gm, '');
  const line = text.split(/\r\n?|\n/).findIndex((each) => !isUtf8(Buffer.from(each, 'latin1'))) + 1;
  throw new TextEncodingError(`line ${line} is not valid UTF-8, and may be Latin-1 or Windows-1252: save it as UTF-8`);
}

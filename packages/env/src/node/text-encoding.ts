/** Decodes the text files that people write: configuration, certificates, keys, passwords and histories. */
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';

/** A file is not text in a supported encoding. The message omits the file's name and never quotes its content. */
export class TextEncodingError extends Error {
  override readonly name = 'TextEncodingError';
}

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark, as the Encoding Standard's `decode` does. Invalid bytes become
 * U+FFFD, which is harmless in a comment. Pass text whose every character matters to {@link checkDecoded}.
 *
 * @throws TextEncodingError if the result is not text.
 */
export function decodeText(bytes: Uint8Array): string {
  const text = legacyHookDecode(bytes);
  if (text.includes('\0'))
    throw new TextEncodingError('the file is binary, or is UTF-16 without a byte order mark: save it as UTF-8 text');
  // OpenSSL would skip a certificate after the byte order mark that concatenating two files leaves behind.
  return text.replace(/^\ufeff/gm, '');
}

/** Returns a result of {@link decodeText}, or throws `TextEncodingError` if it lost a character. */
export function checkDecoded(text: string): string {
  if (text.includes('\ufffd')) throw new TextEncodingError('the text is not valid UTF-8: save it as UTF-8');
  return text;
}

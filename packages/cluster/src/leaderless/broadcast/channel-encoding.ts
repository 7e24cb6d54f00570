/**
 * Applications publish text. Gateway clients publish bytes, which are held as one character per byte. Conversion
 * between the two uses UTF-8.
 */
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import type { Json } from '@quorate/patterns/crdt';

export type Spelling = 'text' | 'bytes';

/** The encodings, by their number on the wire. */
export const SPELLINGS: readonly Spelling[] = ['text', 'bytes'];

const BEYOND_ASCII = /[^\0-\x7f]/;

/** Invalid UTF-8 becomes U+FFFD. */
export function transcode(text: string, from: Spelling, to: Spelling): string {
  if (from === to || !BEYOND_ASCII.test(text)) return text;
  if (to === 'bytes') return binaryFromBytes(new TextEncoder().encode(text));
  return new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytesFromBinary(text));
}

/** A subscriber to bytes receives a message that is not a string as its JSON text. */
export function transcodeMessage(message: Json, from: Spelling, to: Spelling): Json {
  if (typeof message === 'string') return transcode(message, from, to);
  return to === 'text' ? message : transcode(JSON.stringify(message), 'text', to);
}

/** Applications publish text, and clients of a gateway bytes, kept as a letter for each. Between the two, text is UTF-8. */
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import type { Json } from '@quorate/patterns/crdt';

export type Spelling = 'text' | 'bytes';

/** By their number on the wire. */
export const SPELLINGS: readonly Spelling[] = ['text', 'bytes'];

const BEYOND_ASCII = /[^\0-\x7f]/;
const BEYOND_BYTES = /[^\0-\xff]/;

/** `from` is undefined for what an earlier build has published, which does not say. Bytes that are no UTF-8 become U+FFFD in text. */
export function transcode(text: string, from: Spelling | undefined, to: Spelling): string {
  if (from === to || !BEYOND_ASCII.test(text)) return text;
  if (to === 'bytes')
    return from === 'text' || BEYOND_BYTES.test(text) ? binaryFromBytes(new TextEncoder().encode(text)) : text;
  return from === 'bytes' ? new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytesFromBinary(text)) : text;
}

/** Who hears bytes gets the JSON of what is no text. */
export function transcodeMessage(message: Json, from: Spelling | undefined, to: Spelling): Json {
  if (typeof message === 'string') return transcode(message, from, to);
  return to === 'text' ? message : transcode(JSON.stringify(message), 'text', to);
}

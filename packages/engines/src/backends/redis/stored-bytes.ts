/** Encodes bytes as text, because each client returns binary replies differently. UTF-8 stays readable in Redis. */
import { isUtf8 } from 'node:buffer';

export function toText(value: Uint8Array): string {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  return isUtf8(bytes) ? `t${bytes.toString('utf8')}` : `b${bytes.toString('base64')}`;
}

export function fromText(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text.slice(1), text.startsWith('t') ? 'utf8' : 'base64'));
}

/**
 * Keys and values as this page has them: texts of which each character is a byte. What they say to people is another matter: see `readable`.
 */
export type Key = string;

/** Of what the node sends. */
export const fromBase64 = (text: string): Key => atob(text.replaceAll('-', '+').replaceAll('_', '/'));
export const toBase64 = (key: Key): string => btoa(key);
export const toBase64Url = (key: Key): string =>
  btoa(key).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Bytes at a time: a function takes only so many arguments. */
const STEP = 8192;

/** The UTF-8 of a text. */
export function bytesOf(text: string): Key {
  const bytes = encoder.encode(text);
  let key = '';
  for (let at = 0; at < bytes.length; at += STEP) key += String.fromCharCode(...bytes.subarray(at, at + STEP));
  return key;
}

/** Undefined for what is no UTF-8. */
export function textOf(key: Key): string | undefined {
  try {
    return decoder.decode(Uint8Array.from(key, (byte) => byte.charCodeAt(0)));
  } catch {
    return undefined;
  }
}

/** The first key that does not begin so; `\0`, the end of all keys, when there is none. */
export function prefixEnd(prefix: Key): Key {
  const kept = prefix.replace(/\u00ff+$/, '');
  return kept === '' ? '\0' : kept.slice(0, -1) + String.fromCharCode(kept.charCodeAt(kept.length - 1) + 1);
}

const hex = (byte: number): string => byte.toString(16).padStart(2, '0');

/** What cannot be seen, or changes how the rest is read: control characters, those that turn the direction of text, and blanks but the plain one between others. */
const UNSEEN = /(?! )[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}]|^ | $/gu;

/** For people to read in one line: whatever is in it, it stays in its place, and two keys that differ look different. */
export function readable(key: Key): string {
  const text = textOf(key);
  if (text === undefined) return [...key].map(readableByte).join('').replace(/^ | $/g, '\\x20');
  return text.replaceAll('\\', '\\\\').replace(UNSEEN, (character) => {
    const code = character.codePointAt(0)!;
    // `\x` is one byte.
    return code < 0x80 ? `\\x${hex(code)}` : `\\u{${code.toString(16)}}`;
  });
}

/** The key of what somebody has typed, or has changed of what `readable` gave. A backslash that begins none of its forms stands for itself. */
export function typed(text: string): Key {
  const parts = /\\x([\da-f]{2})|\\u\{((?:10|[\da-f])?[\da-f]{1,4})\}|\\\\?|[^\\]+/g;
  return text.replace(parts, (part, byte: string | undefined, code: string | undefined) => {
    if (byte !== undefined) return String.fromCharCode(Number.parseInt(byte, 16));
    if (code !== undefined) return bytesOf(String.fromCodePoint(Number.parseInt(code, 16)));
    return part.startsWith('\\') ? '\\' : bytesOf(part);
  });
}

const readableByte = (byte: string): string =>
  byte === '\\' ? '\\\\' : byte >= ' ' && byte <= '~' ? byte : `\\x${hex(byte.charCodeAt(0))}`;

/** The first so many bytes, without the beginning of a character whose rest would be cut off. */
export function beginning(value: Key, bytesMax: number): Key {
  if (value.length <= bytesMax) return value;
  for (let cut = 0; cut < 4; cut++) {
    const shorter = value.slice(0, bytesMax - cut);
    if (textOf(shorter) !== undefined) return shorter;
  }
  return value.slice(0, bytesMax);
}

/** `00 ff 41`, sixteen to a line. */
export function toHex(value: Key): string {
  const lines: string[] = [];
  for (let at = 0; at < value.length; at += 16)
    lines.push([...value.slice(at, at + 16)].map((byte) => hex(byte.charCodeAt(0))).join(' '));
  return lines.join('\n');
}

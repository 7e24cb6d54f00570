/** A key or value as a binary string, with one character per byte. Use `readable` to display it. */
export type Key = string;

/** Decodes base64 or base64url. */
export const fromBase64 = (text: string): Key => atob(text.replaceAll('-', '+').replaceAll('_', '/'));
export const toBase64 = (key: Key): string => btoa(key);
export const toBase64Url = (key: Key): string =>
  btoa(key).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Bytes converted per call, to stay below the engine's limit on the number of arguments. */
const STEP = 8192;

/** Encodes text as UTF-8. */
export function bytesOf(text: string): Key {
  const bytes = encoder.encode(text);
  let key = '';
  for (let at = 0; at < bytes.length; at += STEP) key += String.fromCharCode(...bytes.subarray(at, at + STEP));
  return key;
}

/** Decodes UTF-8. Returns undefined if the bytes are not valid UTF-8. */
export function textOf(key: Key): string | undefined {
  try {
    return decoder.decode(Uint8Array.from(key, (byte) => byte.charCodeAt(0)));
  } catch {
    return undefined;
  }
}

/** Returns the first key after all keys with this prefix, or `\0` (no upper bound) if there is none. */
export function prefixEnd(prefix: Key): Key {
  const kept = prefix.replace(/\u00ff+$/, '');
  return kept === '' ? '\0' : kept.slice(0, -1) + String.fromCharCode(kept.charCodeAt(kept.length - 1) + 1);
}

const hex = (byte: number): string => byte.toString(16).padStart(2, '0');

/**
 * Characters that are invisible or misleading: control and bidirectional characters, and all whitespace except an inner
 * plain space.
 */
const INVISIBLE = /(?! )[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}]|^ | $/gu;

/** Formats a key for display on one line. Invisible characters are escaped, so different keys look different. */
export function readable(key: Key): string {
  const text = textOf(key);
  if (text === undefined) return [...key].map(readableByte).join('').replace(/^ | $/g, '\\x20');
  return text.replaceAll('\\', '\\\\').replace(INVISIBLE, (character) => {
    const code = character.codePointAt(0)!;
    // `\x` always denotes one byte, so multi-byte characters use `\u`.
    return code < 0x80 ? `\\x${hex(code)}` : `\\u{${code.toString(16)}}`;
  });
}

/** Parses a key that the user typed; the inverse of `readable`. A backslash that starts no escape is literal. */
export function parseTypedKey(text: string): Key {
  const parts = /\\x([\da-f]{2})|\\u\{((?:10|[\da-f])?[\da-f]{1,4})\}|\\\\?|[^\\]+/g;
  return text.replace(parts, (part, byte: string | undefined, code: string | undefined) => {
    if (byte !== undefined) return String.fromCharCode(Number.parseInt(byte, 16));
    if (code !== undefined) return bytesOf(String.fromCodePoint(Number.parseInt(code, 16)));
    return part.startsWith('\\') ? '\\' : bytesOf(part);
  });
}

const readableByte = (byte: string): string =>
  byte === '\\' ? '\\\\' : byte >= ' ' && byte <= '~' ? byte : `\\x${hex(byte.charCodeAt(0))}`;

/** Truncates a value to at most `bytesMax` bytes without splitting a UTF-8 character. */
export function truncate(value: Key, bytesMax: number): Key {
  if (value.length <= bytesMax) return value;
  for (let cut = 0; cut < 4; cut++) {
    const shorter = value.slice(0, bytesMax - cut);
    if (textOf(shorter) !== undefined) return shorter;
  }
  return value.slice(0, bytesMax);
}

/** Formats bytes as hex (`00 ff 41`), sixteen per line. */
export function toHex(value: Key): string {
  const lines: string[] = [];
  for (let at = 0; at < value.length; at += 16)
    lines.push([...value.slice(at, at + 16)].map((byte) => hex(byte.charCodeAt(0))).join(' '));
  return lines.join('\n');
}

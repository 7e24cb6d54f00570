/** Inline commands, as typed into telnet: words separated by spaces, with optional quotes. */
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

/** Returns undefined if a quote is unclosed, or if a closing quote is not followed by a space. */
export function splitInlineCommand(line: Uint8Array): Uint8Array[] | undefined {
  const text = binaryFromBytes(line);
  const words: Uint8Array[] = [];
  const word = /(?:[^\s"']|"(?:\\.|[^"\\])*"(?=\s|$)|'(?:\\'|[^'])*'(?=\s|$))+/gy;
  const space = /\s*/gy;
  for (let at = 0; at < text.length;) {
    space.lastIndex = at;
    at += space.exec(text)![0].length;
    if (at === text.length) break;
    word.lastIndex = at;
    const found = word.exec(text)?.[0];
    if (found === undefined || /["']/.test(text[at + found.length] ?? '')) return undefined;
    words.push(bytesFromBinary(found.replace(/"(?:\\.|[^"\\])*"|'(?:\\'|[^'])*'/g, unquoted)));
    at += found.length;
  }
  return words;
}

function unquoted(quoted: string): string {
  const inside = quoted.slice(1, -1);
  if (quoted[0] === "'") return inside.replaceAll("\\'", "'");
  return inside.replace(/\\(?:x([0-9a-f]{2})|(.))/gi, (_, hex: string | undefined, tag: string) =>
    hex === undefined ? (ESCAPES[tag] ?? tag) : String.fromCharCode(Number.parseInt(hex, 16)),
  );
}

import { parseSync, Visitor } from 'oxc-parser';

/** @import { Plugin } from 'rolldown' */

const NOT_ASCII = /[\u0080-\uffff]/g;

/**
 * Escapes the characters outside ASCII. V8 keeps the text of every file in memory, and one such character doubles its
 * size. Tagged templates stay as they are, because a tag can see the escapes.
 *
 * @param {string} code
 */
export function inAscii(code) {
  if (code.search(NOT_ASCII) === -1) return code;
  /** @type {{ start: number, end: number }[]} */
  const raw = [];
  const { program } = parseSync('chunk.js', code);
  new Visitor({ TaggedTemplateExpression: ({ quasi }) => void raw.push(...quasi.quasis) }).visit(program);
  return code.replace(NOT_ASCII, (character, /** @type {number} */ at) =>
    raw.some(({ start, end }) => start <= at && at < end)
      ? character
      : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** @returns {Plugin} */
export const asciiOnly = () => ({ name: 'ascii-only', renderChunk: inAscii });

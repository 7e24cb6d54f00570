/** Reads the values that a command stores. Each is stored as it was written, or refused. */
import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { checkDecoded, decodeText, parseExactJson } from '@quorate/env/node';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { checkStrictJson } from '../../config/json-file.ts';

/** Node.js replaces the bytes of an argument that are not UTF-8. */
export function checkArgument(what: string, text: string): string {
  if (!text.includes('\ufffd')) return text;
  throw new SettingsError(
    `${what} is not valid UTF-8: set the terminal to UTF-8, or write the character as a JSON escape`,
  );
}

async function decoded(source: string, bytes: Promise<Uint8Array>): Promise<string> {
  try {
    const content = await bytes;
    return isUtf8(content) ? decodeText(content) : checkDecoded(decodeText(content));
  } catch (cause) {
    const why = (cause as NodeJS.ErrnoException).code === 'EISDIR' ? 'it is a directory' : (cause as Error).message;
    throw new SettingsError(`cannot read the value from ${source}: ${why}`, { cause });
  }
}

/** Returns an argument, or the text of standard input for `-`. */
export async function textOf(argument: string): Promise<string> {
  return argument === '-' ? decoded('standard input', buffer(process.stdin)) : checkArgument('the value', argument);
}

/** Throws a `SyntaxError` that starts with a position, or an error for a number that would be rounded. */
export function parseStrictJson(text: string, revive?: (value: unknown) => unknown): unknown {
  checkStrictJson(text);
  return parseExactJson(text, revive);
}

/** Returns the value of an argument that is JSON, `-` for standard input, or `@` and the name of a file. */
export async function jsonOf(argument: string): Promise<unknown> {
  const file = argument.startsWith('@') ? argument.slice(1) : undefined;
  const text = await (file === undefined ? textOf(argument) : decoded(file, readFile(file)));
  try {
    return parseStrictJson(text);
  } catch (error) {
    const { message } = error as Error;
    if (!(error instanceof SyntaxError)) throw new SettingsError(message);
    throw new SettingsError(`the value must be JSON, such as '{"amount":20}', '"text"' or null: ${message}`);
  }
}

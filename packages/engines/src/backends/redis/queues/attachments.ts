/**
 * Attachments are long payloads, results and records that are sent as separate arguments or reply elements, beside the
 * JSON of a request or a reply. Inside the JSON, both the client and the server would escape and parse them, which
 * takes several times longer than storing them.
 */

import { readFileSync } from 'node:fs';
import { luaOf } from '../script.ts';

/**
 * Texts of at least this length are sent as separate arguments, outside a script's JSON input. For a shorter text, the
 * extra argument costs more than escaping the text as JSON.
 */
const ATTACHED_MIN_LENGTH = 512;

/**
 * Returns what to put into a script's input for a text: the text itself if it is short, or else the index of its
 * attachment in `ARGV`. The script resolves both with `textOf`.
 */
export type Attach = (text: string) => string | number;

/** Returns an `Attach` that appends each long text to `args`, the arguments of a script. */
export const attachingTo =
  (args: string[]): Attach =>
  (text) =>
    text.length < ATTACHED_MIN_LENGTH ? text : args.push(text);

export const ATTACHMENTS: string = luaOf(
  { ATTACHED_MIN_LENGTH },
  readFileSync(new URL('./lua/library/attachments.lua', import.meta.url), 'utf8'),
);

/**
 * Parses the reply of a script. It is either JSON, or an array of JSON followed by attachments. In the JSON, each
 * placeholder `{ attachment: n }` is replaced with element `n` of that array.
 */
export function parseReply<T>(reply: unknown): T {
  if (!Array.isArray(reply)) return JSON.parse(String(reply));
  return JSON.parse(String(reply[0]), (_, value) =>
    value?.attachment === undefined ? value : String(reply[value.attachment]),
  );
}

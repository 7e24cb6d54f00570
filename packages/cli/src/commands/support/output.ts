/** Writes the command's output. Names and payloads may come from anyone, and must not control the terminal. */

const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** Escapes as JSON does, so that JSON output stays valid and keeps its meaning. */
const escaped = (sign: string): string => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Escapes the control characters of one field, so that it cannot forge a row either. */
export const withoutControls = (text: string): string => text.replace(CONTROLS, escaped);

/** Escapes control characters, except line breaks and tabs. */
export const printable = (text: string): string =>
  text.replace(CONTROLS, (sign) => (sign === '\n' || sign === '\t' ? sign : escaped(sign)));

/** Writes to standard output. Returns false if the caller should wait for `drain`. */
export const writeOutput = (text: string): boolean => process.stdout.write(printable(text));

/** Writes to standard error. */
export function writeError(text: string): void {
  process.stderr.write(printable(text));
}

/** Writes the command's output. Names and payloads may come from anyone, and must not control the terminal. */

import { withoutControls } from '@quorate/patterns/base';

export { withoutControls };

/** Escapes control characters, except line breaks and tabs. */
export const printable = (text: string): string => text.replace(/[^\n\t]+/g, withoutControls);

/** Writes to standard output. Returns false if the caller should wait for `drain`. */
export const writeOutput = (text: string): boolean => process.stdout.write(printable(text));

/** Writes to standard error. */
export function writeError(text: string): void {
  process.stderr.write(printable(text));
}

import stringWidth from 'string-width';
import { withoutControls } from './output.ts';

/** Most cells are ASCII, for which the library would take several microseconds each. */
const widthOf = (text: string): number => (/^[ -~]*$/.test(text) ? text.length : stringWidth(text));

/** Formats rows as a table with aligned columns. */
export function columns(rows: readonly (readonly string[])[]): string {
  const clean = rows.map((row) => row.map(withoutControls));
  const widths = (clean[0] ?? []).map((_, at) =>
    clean.reduce((most, row) => Math.max(most, widthOf(row[at] ?? '')), 0),
  );
  const lineOf = (row: readonly string[]): string =>
    row.map((cell, at) => cell.padEnd((widths[at] ?? 0) + cell.length - widthOf(cell))).join('  ');
  return clean.map((row) => `${lineOf(row).trimEnd()}\n`).join('');
}

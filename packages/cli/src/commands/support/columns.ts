/** Characters that are escaped, so that untrusted text cannot move the cursor or forge a row. */
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

export function withoutControls(text: string): string {
  return text.replace(CONTROLS, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Common double-width characters. Regional indicators are excluded, because a flag is two of them at one cell each. */
const WIDE = /(?!\p{RI})[\p{sc=Han}\p{Emoji_Presentation}\u3000-\u30ff\uac00-\ud7a3\uff01-\uff60]/gu;
/**
 * Zero-width characters that combine with the previous one. `Intl.Segmenter` is more accurate, but is slow on long text
 * and crashes Node.js builds with small ICU.
 */
const JOINED = /\p{Mn}|\p{Emoji_Modifier}|\u200d\p{Extended_Pictographic}?/gu;

const widthOf = (text: string): number => [...text.replace(JOINED, '').replace(WIDE, '  ')].length;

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

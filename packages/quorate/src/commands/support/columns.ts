/** What others have chosen must not move the cursor, or look like another row. */
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

export function withoutControls(text: string): string {
  return text.replace(CONTROLS, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** The usual ones of those that take two places in a terminal. A flag is two signs of one. */
const WIDE = /(?!\p{RI})[\p{sc=Han}\p{Emoji_Presentation}\u3000-\u30ff\uac00-\ud7a3\uff01-\uff60]/gu;
/** Drawn into the sign before. `Intl.Segmenter` knows better, but is slow on long text, and ends a Node.js with small ICU. */
const JOINED = /\p{Mn}|\p{Emoji_Modifier}|\u200d\p{Extended_Pictographic}?/gu;

const widthOf = (text: string): number => [...text.replace(JOINED, '').replace(WIDE, '  ')].length;

/** Rows of text for people, each column as wide as it has to be. */
export function columns(rows: readonly (readonly string[])[]): string {
  const clean = rows.map((row) => row.map(withoutControls));
  const widths = (clean[0] ?? []).map((_, at) =>
    clean.reduce((most, row) => Math.max(most, widthOf(row[at] ?? '')), 0),
  );
  const lineOf = (row: readonly string[]): string =>
    row.map((cell, at) => cell.padEnd((widths[at] ?? 0) + cell.length - widthOf(cell))).join('  ');
  return clean.map((row) => `${lineOf(row).trimEnd()}\n`).join('');
}

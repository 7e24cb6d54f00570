/** Awkward keys that real programs pass: unusual strings, numeric database IDs and truncated Unicode. */
const TEXTS = ['', 'a', 'ann', '7', '0', 'häuser', '\u{1F44B}', 'x'.repeat(40), 'toString', '__proto__'];

export type Random = (bound: number) => number;

/** Returns a string or a number. It is typed as a string, because only untyped callers can pass numbers. */
export function someKey(random: Random): string {
  return random(2) === 0 ? TEXTS[random(TEXTS.length)]! : (random(1_000) as unknown as string);
}

/** Returns a string that, half of the time, ends in a lone surrogate and so cannot be encoded as UTF-8. */
export function someText(random: Random): string {
  const text = `${TEXTS[random(TEXTS.length)]}\u{1F44B}`;
  return random(2) === 0 ? text : text.slice(0, -1);
}

export const hasLoneSurrogate = (text: string): boolean => !text.endsWith('\u{1F44B}');

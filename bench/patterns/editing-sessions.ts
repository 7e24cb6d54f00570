/** One edit in a generated editing session. Sessions come from a fixed seed. */

export interface Edit {
  readonly at: number;
  /** The number of characters deleted. An edit either deletes or inserts. */
  readonly removed: number;
  readonly inserted: string;
}

const SEED = 20_250_101;
const LETTERS = 'the quick brown fox jumps over a lazy dog ';

/** A linear congruential generator. It only needs to be reproducible, not statistically strong. */
function random(): (below: number) => number {
  let state = SEED;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

const letter = (i: number): string => LETTERS[i % LETTERS.length]!;

/** Appends one character at a time. */
export const typing = (count: number): Edit[] =>
  Array.from({ length: count }, (_, i) => ({ at: i, removed: 0, inserted: letter(i) }));

/** Inserts each character at a random position, which is harder on a CRDT than real editing. */
export function randomPlaces(count: number): Edit[] {
  const below = random();
  return Array.from({ length: count }, (_, i) => ({ at: below(i + 1), removed: 0, inserted: letter(i) }));
}

/**
 * Imitates a person writing. Text is typed in bursts of up to 30 characters, usually continuing at the cursor. One
 * keystroke in ten is a backspace, and occasionally up to 20 existing characters are deleted.
 */
export function writing(count: number): Edit[] {
  const below = random();
  const edits: Edit[] = [];
  let length = 0;
  let cursor = 0;
  const insert = (): void => {
    edits.push({ at: cursor, removed: 0, inserted: letter(edits.length) });
    cursor += 1;
    length += 1;
  };
  const remove = (at: number, removed: number): void => {
    edits.push({ at, removed, inserted: '' });
    cursor = at;
    length -= removed;
  };
  while (edits.length < count) {
    if (below(4) === 0) cursor = below(length + 1);
    for (let left = 1 + below(30); left > 0 && edits.length < count; left--) {
      if (below(10) === 0 && cursor > 0) remove(cursor - 1, 1);
      else insert();
    }
    if (below(8) === 0 && edits.length < count && length > cursor)
      remove(cursor, 1 + below(Math.min(20, length - cursor)));
  }
  return edits;
}

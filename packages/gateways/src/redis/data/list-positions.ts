/**
 * Where items of a list stand: text that sorts as they do. What is pushed has the index beside the last one, in hexadecimal digits, and the name of its process, so that two who push at
 * once get a place each. What is put between two neighbours without an index between theirs gets a place below the first: that, `!`, and an index of its own.
 */

const INDEX_OFFSET = 2 ** 52;
const DIGITS = 14;
/** Sorts before all that a place has otherwise. */
const SEPARATOR = '!';

export function positionAt(index: number, actor: string): string {
  return (index + INDEX_OFFSET).toString(16).padStart(DIGITS, '0') + actor;
}

/** For several that stay together: the others stand below the first. */
export function positionsAt(index: number, count: number, actor: string): string[] {
  const first = positionAt(index, actor);
  return Array.from({ length: count }, (_, at) => (at === 0 ? first : first + SEPARATOR + positionAt(at, '')));
}

export function indexOf(position: string): number {
  return Number.parseInt(position.slice(0, DIGITS), 16) - INDEX_OFFSET;
}

/** After one place, and before its next neighbour, if there is one. */
export function positionBetween(before: string, after: string | undefined, actor: string): string {
  const below = before + SEPARATOR;
  if (after?.startsWith(below) === true) return below + positionAt(indexOf(after.slice(below.length)) - 1, actor);
  const level = before.lastIndexOf(SEPARATOR) + 1;
  const beside = before.slice(0, level) + positionAt(indexOf(before.slice(level)) + 1, actor);
  return after === undefined || beside < after ? beside : below + positionAt(0, actor);
}

/**
 * Positions of list items: strings that sort in list order.
 *
 * A pushed item gets the next index in hexadecimal, followed by the writer's name so that concurrent pushes get
 * distinct positions. An item inserted between two adjacent indexes gets a nested position: its predecessor's, `!`, and
 * an index of its own.
 */

const INDEX_OFFSET = 2 ** 52;
const DIGITS = 14;
/** Sorts before every other character of a position. */
const SEPARATOR = '!';

export function positionAt(index: number, actor: string): string {
  return (index + INDEX_OFFSET).toString(16).padStart(DIGITS, '0') + actor;
}

/**
 * Returns positions for the items of one push. They are nested under the first, so that concurrent pushes do not
 * interleave.
 */
export function positionsAt(index: number, count: number, actor: string): string[] {
  const first = positionAt(index, actor);
  return Array.from({ length: count }, (_, at) => (at === 0 ? first : first + SEPARATOR + positionAt(at, '')));
}

export function indexOf(position: string): number {
  return Number.parseInt(position.slice(0, DIGITS), 16) - INDEX_OFFSET;
}

/** Returns a position after `before`, and before `after` if that is set. */
export function positionBetween(before: string, after: string | undefined, actor: string): string {
  const below = before + SEPARATOR;
  if (after?.startsWith(below) === true) return below + positionAt(indexOf(after.slice(below.length)) - 1, actor);
  const level = before.lastIndexOf(SEPARATOR) + 1;
  const beside = before.slice(0, level) + positionAt(indexOf(before.slice(level)) + 1, actor);
  return after === undefined || beside < after ? beside : below + positionAt(0, actor);
}

/**
 * Where items of a list stand: text that sorts as they do. What is pushed has the index beside the last one, in hexadecimal digits, and the name of its process, so that two who push at
 * once get a place each. What is put between two neighbours without an index between theirs gets a place below the first: that, `!`, and an index of its own.
 */

const PLACE_0 = 2 ** 52;
const DIGITS = 14;
/** Sorts before all that a place has otherwise. */
const BELOW = '!';

export function placeAt(index: number, actor: string): string {
  return (index + PLACE_0).toString(16).padStart(DIGITS, '0') + actor;
}

/** For several that stay together: the others stand below the first. */
export function placesAt(index: number, count: number, actor: string): string[] {
  const first = placeAt(index, actor);
  return Array.from({ length: count }, (_, at) => (at === 0 ? first : first + BELOW + placeAt(at, '')));
}

export function indexOf(place: string): number {
  return Number.parseInt(place.slice(0, DIGITS), 16) - PLACE_0;
}

/** After one place, and before its next neighbour, if there is one. */
export function placeBetween(before: string, after: string | undefined, actor: string): string {
  const below = before + BELOW;
  if (after?.startsWith(below) === true) return below + placeAt(indexOf(after.slice(below.length)) - 1, actor);
  const level = before.lastIndexOf(BELOW) + 1;
  const beside = before.slice(0, level) + placeAt(indexOf(before.slice(level)) + 1, actor);
  return after === undefined || beside < after ? beside : below + placeAt(0, actor);
}

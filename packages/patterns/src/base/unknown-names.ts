/**
 * Describes the names in `given` that are not in `known`, or returns undefined if there are none. `where` adds each
 * name's location to the message.
 */
export function objectionToNames(
  given: readonly string[],
  known: readonly string[],
  where: (name: string) => string = () => '',
): string | undefined {
  const unknown = given.filter((name) => !known.includes(name));
  if (unknown.length === 0) return undefined;
  const named = unknown.map((name) => `"${name}"${where(name)}${hintFor(name, known)}`);
  return `unknown ${named.join(', ')}; valid names are ${known.join(', ')}`;
}

/** Returns a "did you mean" suffix for an error message, or an empty string if no known name is similar. */
export function hintFor(name: string, known: readonly string[]): string {
  const meant = nearest(name, known);
  return meant === undefined ? '' : ` (did you mean "${meant}"?)`;
}

function nearest(name: string, known: readonly string[]): string | undefined {
  let best: string | undefined;
  let least = Math.max(2, name.length / 3) + 1;
  for (const candidate of known) {
    const edits =
      sortedWords(name) === sortedWords(candidate) ? 0 : editDistance(name.toLowerCase(), candidate.toLowerCase());
    if (edits < least) [best, least] = [candidate, edits];
  }
  return best;
}

/** The edit distance (Levenshtein 1966; Wagner and Fischer, "The String-to-String Correction Problem", 1974). */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const replaced = row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(replaced, row[j]! + 1, next[j - 1]! + 1));
    }
    row = next;
  }
  return row[b.length]!;
}

/** The words of a name in alphabetical order, so that `maxAttempts` and `attemptsMax` compare equal. */
function sortedWords(name: string): string {
  return name
    .split(/[-_]|(?<=[a-z\d])(?=[A-Z])/)
    .map((word) => word.toLowerCase())
    .sort()
    .join(' ');
}

/** Redis glob patterns: `*`, `?`, `[a-z]`, `[^a]`, and `\` as the escape character. */
type Part = '*' | { readonly isNegated: boolean; readonly ranges: readonly (readonly [from: string, to: string])[] };

/** Compiles a pattern. A match takes at most the product of the two lengths in steps. */
export function compileGlob(pattern: string): (text: string) => boolean {
  const parts = (pattern.match(/\\.|\[\^?(?:\\.|[^\]])*\]?|./gs) ?? []).map(partOf);
  return (text) => matchParts(text, parts);
}

function partOf(part: string): Part {
  if (part === '*') return '*';
  if (part === '?') return { isNegated: true, ranges: [] };
  if (part[0] === '\\' && part.length > 1) return { isNegated: false, ranges: [[part[1]!, part[1]!]] };
  if (part[0] !== '[') return { isNegated: false, ranges: [[part, part]] };
  const isNegated = part[1] === '^';
  // An unclosed class extends to the end of the pattern.
  const members = part.slice(isNegated ? 2 : 1).replace(/((?:^|[^\\])(?:\\\\)*)\]$/, '$1');
  const found = members.matchAll(/\\(.)|(.)-(.)|(.)/gs);
  return {
    isNegated,
    ranges: Array.from(found, ([, self, from, to, one]) => inOrder(self ?? one ?? from!, self ?? one ?? to!)),
  };
}

const inOrder = (from: string, to: string): [string, string] => (from <= to ? [from, to] : [to, from]);

function matchParts(text: string, parts: readonly Part[]): boolean {
  let [at, part] = [0, 0];
  /** The last `*`, and where the rest of the pattern was last tried. Earlier stars never need backtracking. */
  let [star, tried] = [-1, 0];
  while (at < text.length) {
    const next = parts[part];
    if (next === '*') {
      star = part++;
      tried = at;
    } else if (
      next !== undefined &&
      next.ranges.some(([from, to]) => from <= text[at]! && text[at]! <= to) !== next.isNegated
    ) {
      part += 1;
      at += 1;
    } else if (star >= 0) {
      part = star + 1;
      at = ++tried;
    } else return false;
  }
  return parts.slice(part).every((rest) => rest === '*');
}

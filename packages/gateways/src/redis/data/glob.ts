/** Redis glob patterns: `*`, `?`, `[a-z]`, `[^a]`, and `\` as the escape character. */
import { ErrorReply } from '../resp/reply.ts';

/** Matching takes up to the product of the lengths of pattern and text. */
const PATTERN_BYTES_MAX = 1024;

/** The fixed-length part of a pattern between two stars. */
interface Segment {
  source: string;
  length: number;
}

/**
 * Compiles a pattern. Throws if it is too long.
 *
 * Each segment between stars is matched at its earliest position, which never needs backtracking.
 */
export function compileGlob(pattern: string): (text: string) => boolean {
  if (pattern.length > PATTERN_BYTES_MAX) throw new ErrorReply(`ERR the pattern exceeds ${PATTERN_BYTES_MAX} bytes`);
  const segments: Segment[] = [{ source: '', length: 0 }];
  for (const token of pattern.match(/\\.|\[\^?(?:\\.|[^\]])*\]?|./gs) ?? []) {
    const segment = segments.at(-1)!;
    if (token === '*') segments.push({ source: '', length: 0 });
    else {
      segment.source += sourceOf(token);
      segment.length += 1;
    }
  }
  const [first, last] = [segments[0]!, segments.at(-1)!];
  const [head, tail] = [new RegExp(first.source, 'y'), new RegExp(last.source, 'y')];
  if (segments.length === 1) return (text) => text.length === first.length && matchesFrom(head, text, 0);
  const middle = segments.slice(1, -1).map(({ source }) => new RegExp(source, 'g'));
  return (text) => {
    const end = text.length - last.length;
    if (end < first.length || !matchesFrom(head, text, 0) || !matchesFrom(tail, text, end)) return false;
    let at = first.length;
    for (const segment of middle) {
      if (!matchesFrom(segment, text, at) || segment.lastIndex > end) return false;
      at = segment.lastIndex;
    }
    return true;
  };
}

/** The cost of compiling these patterns, in the units of `work/cost.ts`. */
export const patternsCost = (patterns: readonly Uint8Array[]): number =>
  patterns.reduce((sum, { length }) => sum + 5 + Math.min(length, PATTERN_BYTES_MAX) / 4, 0);

function matchesFrom(expression: RegExp, text: string, at: number): boolean {
  expression.lastIndex = at;
  return expression.test(text);
}

/** Returns a regular expression for a token that matches one character. */
function sourceOf(token: string): string {
  if (token === '?') return '[^]';
  if (token[0] !== '[') return escaped(token.at(-1)!);
  const isNegated = token[1] === '^';
  // An unclosed class extends to the end of the pattern.
  const members = token.slice(isNegated ? 2 : 1).replace(/((?:^|[^\\])(?:\\\\)*)\]$/, '$1');
  const ranges = Array.from(members.matchAll(/\\(.)|(.)-(.)|(.)/gs), ([, quoted, from, to, single]) =>
    from === undefined ? escaped(quoted ?? single!) : [from, to!].sort().map(escaped).join('-'),
  );
  return `[${isNegated ? '^' : ''}${ranges.join('')}]`;
}

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

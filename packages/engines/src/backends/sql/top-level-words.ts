/** Finds the clauses of one of Quorate's own statements, for the callers that extend any of them. */

/** A quoted string or name, a comment, a parenthesis or a word. */
const TOKEN = /'[^']*'|"[^"]*"|`[^`]*`|\/\*.*?\*\/|--[^\n]*|[()]|\w+/gs;

/** Returns the position of the first of `words` that is outside all parentheses, quotes and comments. */
export function indexOfTopLevel(statement: string, ...words: readonly string[]): number | undefined {
  let depth = 0;
  for (const { 0: token, index } of statement.matchAll(TOKEN)) {
    if (token === '(') depth += 1;
    else if (token === ')') depth -= 1;
    else if (depth === 0 && words.includes(token)) return index;
  }
  return undefined;
}

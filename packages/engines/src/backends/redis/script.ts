/**
 * Builds scripts from parts. Lua of more than one line is in the `lua` folders. Redis has no `require`, so a script is
 * the concatenation of its files, and each file's header names the files and constants that must precede it.
 *
 * Read a file with `readFileSync(new URL(<literal path>, import.meta.url), 'utf8')`. The build replaces exactly this
 * expression with the text, so that an application can be bundled.
 */
import { createHash } from 'node:crypto';

/** A Lua script. Neither its text nor its digest is stored, so both may change between releases. */
export interface Script {
  readonly text: string;
  /** Undefined if the script is always sent as text. */
  readonly sha1: string | undefined;
  /** Cached variants that select a database first, by its number. */
  readonly selecting: Script[];
}

/** A list becomes a Lua sequence, and a set becomes a table whose values are true. Strings must be printable ASCII. */
type Constant = number | string | readonly string[] | ReadonlySet<string>;

/** Lua source, or constants that TypeScript shares with the Lua after them. */
export type LuaPart = string | Readonly<Record<string, Constant>>;

function literalOf(value: Constant): string {
  if (typeof value !== 'object') return JSON.stringify(value);
  return `{${[...value].map((item) => ('has' in value ? `[${literalOf(item)}] = true` : literalOf(item)))}}`;
}

/** Comment lines and indentation are removed, because some scripts are sent with every call. */
function sourceOf(part: LuaPart): string {
  if (typeof part === 'string') return part.replace(/^ *--.*\n|^ +/gm, '').trim();
  return `local ${Object.keys(part)} = ${Object.values(part).map(literalOf)}`;
}

/** Joins parts that several scripts share. */
export const luaOf = (...parts: readonly LuaPart[]): string => parts.map(sourceOf).join('\n');

export function scriptOf(...parts: readonly LuaPart[]): Script {
  const text = luaOf(...parts);
  return { text, sha1: createHash('sha1').update(text).digest('hex'), selecting: [] };
}

/**
 * A script that keeps its order on the connection. With EVALSHA, a script that has to be resent would be overtaken by
 * cached ones.
 */
export function orderedScriptOf(...parts: readonly LuaPart[]): Script {
  return { text: luaOf(...parts), sha1: undefined, selecting: [] };
}

/** @import { Mutant } from './types.ts' */

/** The name of the function that instrumented code calls to ask whether a mutant is active. */
export const SWITCH = '__isMutant';

/**
 * Rewrites a module to contain all its mutants, each behind a runtime switch on its ID.
 *
 * @param {string} text
 * @param {readonly { readonly id: number, readonly mutant: Pick<Mutant, 'start' | 'end' | 'replacement'> }[]} numbered
 * @returns {string}
 */
export function instrument(text, numbered) {
  /** @type {Map<string, { start: number, end: number, mutants: { id: number, replacement: string }[] }>} */
  const sites = new Map();
  for (const { id, mutant } of numbered) {
    const { start, end, replacement } = mutant;
    const key = `${start} ${end}`;
    if (!sites.has(key)) sites.set(key, { start, end, mutants: [] });
    sites.get(key)?.mutants.push({ id, replacement });
  }
  // Sort enclosing sites before the sites nested in them.
  const ordered = [...sites.values()].sort((a, b) => a.start - b.start || b.end - a.end);
  let next = 0;
  return within(0, text.length);

  /** @param {number} start @param {number} end @returns {string} */
  function within(start, end) {
    let [at, made] = [start, ''];
    for (let site = ordered[next]; site !== undefined && site.end <= end; site = ordered[next]) {
      next++;
      made += text.slice(at, site.start) + switched(site, within(site.start, site.end));
      at = site.end;
    }
    return made + text.slice(at, end);
  }
}

/**
 * Wraps a site in its switches. Replacements need no nested switches, because only one mutant is active at a time.
 *
 * @param {{ readonly mutants: readonly { readonly id: number, readonly replacement: string }[] }} site
 * @param {string} original
 */
function switched({ mutants }, original) {
  const [first] = mutants;
  if (first?.replacement === '') return `{ if (${SWITCH}(${first.id})) {} else ${original} }`;
  return mutants.reduce(
    (cached, { id, replacement }) => `(${SWITCH}(${id}) ? (${replacement}) : (${cached}))`,
    original,
  );
}

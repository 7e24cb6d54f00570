import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** @import { Mutant, Result } from './types.ts' */

/**
 * Identifies a mutant by its content, so that the key is unaffected when lines move.
 *
 * @param {Pick<Mutant, 'path' | 'function' | 'original' | 'mutated' | 'nth'>} mutant
 */
export const keyOf = (mutant) => [mutant.path, mutant.function, mutant.original, mutant.mutated, mutant.nth].join('\n');

/**
 * A cached result, with the hashes of the source file and the tests that produced it.
 *
 * @typedef {Result & { readonly key: string, readonly source: string, readonly tests: string }} CachedResult
 */

/** A disk cache of mutant results, with one line of JSON for each. */
export class Results {
  /** @type {string} */
  #file;
  /** @type {Map<string, CachedResult>} */
  #cached = new Map();

  /** @param {string} file @param {{ readonly isFresh: boolean }} options */
  constructor(file, { isFresh }) {
    this.#file = file;
    if (isFresh) rmSync(file, { force: true });
    if (!existsSync(file)) return;
    const text = readFileSync(file, 'utf8');
    // An interrupted run may have left an incomplete last line.
    const whole = text.slice(0, text.lastIndexOf('\n') + 1);
    if (whole !== text) writeFileSync(file, whole);
    for (const line of whole.split('\n')) if (line !== '') this.#remember(JSON.parse(line));
  }

  /** @param {CachedResult} cached */
  #remember(cached) {
    this.#cached.set(cached.key, cached);
  }

  /**
   * Returns a mutant's cached result. A detected mutant stays valid until its source changes. An undetected one is also
   * invalidated when the tests change.
   *
   * @param {string} key
   * @param {string} source
   * @param {string} tests
   * @returns {Result | undefined}
   */
  find(key, source, tests) {
    const cached = this.#cached.get(key);
    if (cached === undefined || cached.source !== source) return undefined;
    return cached.tests === tests || cached.outcome === 'killed' || cached.outcome === 'ran-on' ? cached : undefined;
  }

  /** @param {CachedResult} cached */
  add(cached) {
    this.#remember(cached);
    mkdirSync(dirname(this.#file), { recursive: true });
    appendFileSync(this.#file, `${JSON.stringify(cached)}\n`);
  }
}

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** @import { RecordedFile } from './types.ts' */

/** A disk cache of each test's coverage without mutants. It is discarded when the test bundles change. */
export class Recordings {
  /** @type {string} */
  #file;
  /** @type {string} */
  #hash;
  /** @type {Map<string, RecordedFile>} */
  #cached = new Map();

  /** @param {string} file @param {string} hash The hash of the tests and everything they import. */
  constructor(file, hash) {
    this.#file = file;
    this.#hash = hash;
    const cached = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {};
    if (cached.hash !== hash) return;
    for (const { test, whileLoading, tests } of cached.recordings) {
      const restored = tests.map((/** @type {any} */ each) => ({ ...each, passed: new Map(each.passed) }));
      this.#cached.set(test, { whileLoading: new Map(whileLoading), tests: restored });
    }
  }

  /** @param {string} test @returns {RecordedFile | undefined} */
  find(test) {
    return this.#cached.get(test);
  }

  /** @param {string} test @param {RecordedFile} recorded */
  add(test, recorded) {
    if (this.#cached.has(test)) return;
    this.#cached.set(test, recorded);
    const recordings = [...this.#cached].map(([name, { whileLoading, tests }]) => ({
      test: name,
      whileLoading: [...whileLoading],
      tests: tests.map((each) => ({ ...each, passed: [...each.passed] })),
    }));
    mkdirSync(dirname(this.#file), { recursive: true });
    writeFileSync(this.#file, JSON.stringify({ hash: this.#hash, recordings }));
  }
}

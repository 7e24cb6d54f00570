/**
 * Runs tests with one mutant active at a time. `pool.js` starts this process, sends it requests, and kills it if it
 * hangs.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import vm from 'node:vm';
import { SWITCH } from './instrument.js';
import { collectTests } from './test-api.js';

/** @import { Test } from './test-api.js' */
/** @import { Request } from './types.ts' */

/** An async test that is still pending after this time counts as failed. */
const TEST_TIMEOUT_MS = 2000;

const require = createRequire(import.meta.url);
/** @type {typeof import('fast-check')} */
const fastCheck = require('fast-check');
// The same cases each time, and no search for smaller ones: that a test fails is all that matters here.
fastCheck.configureGlobal({ seed: 1, endOnFailure: true });

/** Thrown to break out of an endless loop caused by a mutant. */
class HitLimitError extends Error {}

let active = -1;
let hits = 0;
let hitsMax = Number.POSITIVE_INFINITY;
/** Hit counts by mutant ID for the current test. Set only while recording. @type {Float64Array | undefined} */
let passed;

/** @param {number} id */
function isMutant(id) {
  if (passed !== undefined) passed[id] = /** @type {number} */ (passed[id]) + 1;
  if (id !== active) return false;
  if (++hits > hitsMax) throw new HitLimitError('the mutant exceeded its hit limit');
  return true;
}

/** @type {Map<string, vm.Script>} */
const scripts = new Map();

/** @param {string} file @returns {Test[]} */
function load(file) {
  let script = scripts.get(file);
  if (script === undefined) {
    script = new vm.Script(`(function (require, module, exports, ${SWITCH}) {${readFileSync(file, 'utf8')}\n})`, {
      filename: file,
    });
    scripts.set(file, script);
  }
  const define = script.runInThisContext();
  return collectTests((api) => {
    /** @type {any} */ (globalThis).__testApi = api;
    const module = { exports: {} };
    define(require, module, module.exports, isMutant);
  });
}

/** @param {Test} test @returns {Promise<unknown>} The test's error, or undefined if it passed. */
async function failure(test) {
  try {
    for (const { before } of test.suites) for (const hook of before) await hook();
    const result = test.body();
    if (result instanceof Promise) await Promise.race([result, timeout()]);
    for (const { after } of test.suites.toReversed()) for (const hook of after) await hook();
    return undefined;
  } catch (error) {
    return error ?? 'undefined';
  }
}

const timeout = () =>
  new Promise((_, reject) => {
    setTimeout(() => reject(new Error('timed out')), TEST_TIMEOUT_MS).unref();
  });

/**
 * Runs every test without a mutant and records its coverage. Each test is then rerun alone in a freshly loaded file, to
 * find out whether it depends on earlier tests.
 *
 * @param {Request & { kind: 'record' }} request
 */
async function record({ file, mutants }) {
  passed = new Float64Array(mutants);
  const tests = load(file);
  const whileLoading = taken(passed);
  const recorded = [];
  for (const [index, test] of tests.entries()) {
    passed = new Float64Array(mutants);
    const before = process.cpuUsage();
    const error = await failure(test);
    const { user, system } = process.cpuUsage(before);
    const places = taken(passed);
    passed = undefined;
    const alone = index === 0 ? undefined : await failure(/** @type {Test} */ (load(file)[index]));
    const cpuMs = (user + system) / 1000;
    recorded.push({ name: test.name, cpuMs, passed: places, error: textOf(error), isAlone: alone === undefined });
  }
  return { whileLoading, tests: recorded };
}

/** @param {Float64Array} counts @returns {[number, number][]} */
const taken = (counts) =>
  [...counts].map((times, id) => /** @type {[number, number]} */ ([id, times])).filter(([, times]) => times > 0);

/**
 * Tests one mutant. Files are reloaded each time, so that the mutant also affects module-level code.
 *
 * @param {Request & { kind: 'try' }} request
 */
async function tryMutant({ at, id, hitsMax: most, steps }) {
  active = id;
  hitsMax = most;
  /** @type {Map<string, Test[]>} */
  const loaded = new Map();
  try {
    for (const { file, tests } of steps) {
      const result = await tryStep(at, file, tests, loaded);
      if (result !== undefined) return result;
    }
    return { outcome: 'survived', by: '', error: '' };
  } finally {
    active = -1;
  }
}

/**
 * @param {number} at
 * @param {string} file
 * @param {readonly number[]} indices
 * @param {Map<string, Test[]>} loaded
 */
async function tryStep(at, file, indices, loaded) {
  hits = 0;
  try {
    if (!loaded.has(file)) loaded.set(file, load(file));
  } catch (error) {
    return { outcome: error instanceof HitLimitError ? 'ran-on' : 'killed', by: 'loading', error: textOf(error) };
  }
  for (const index of indices) {
    const test = loaded.get(file)?.[index];
    if (test === undefined) return { outcome: 'killed', by: 'loading', error: 'the mutant changed the list of tests' };
    hits = 0;
    process.send?.({ at, file, starts: index });
    const error = await failure(test);
    // Check the count here too, because the test may have caught the `HitLimitError`.
    if (hits > hitsMax) return { outcome: 'ran-on', by: test.name, error: '' };
    if (error !== undefined) return { outcome: 'killed', by: test.name, error: textOf(error) };
  }
  return undefined;
}

/** @param {unknown} error */
const textOf = (error) =>
  error === undefined ? '' : String(error instanceof Error ? error.message : error).slice(0, 200);

process.on('unhandledRejection', () => {});
process.on('message', async (/** @type {Request} */ request) => {
  // Report load failures, such as a file that imports an unsupported Vitest API, so that the parent does not wait
  // forever.
  const answer =
    request.kind === 'record'
      ? await record(request).catch((error) => ({ failed: textOf(error) }))
      : await tryMutant(request);
  process.send?.({ at: request.at, ...answer });
});

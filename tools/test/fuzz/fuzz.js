import { Worker } from 'node:worker_threads';

/** The worker's heap limit. It must hold the loaded modules and the allocations for one input. */
const HEAP_MIB_MAX = 96;
/** An input that takes this long is treated as a hang. The limit is generous because the machine may be busy. */
const INPUT_MS_MAX = 60_000;

/**
 * @typedef {object} Outcome
 * @property {string} name
 * @property {number} inputs
 * @property {number} values The number of inputs decoded successfully.
 * @property {number} rejections The number of inputs rejected with an error.
 * @property {{ nth: number, what: string, input?: string, text?: string } | undefined} failure
 */

/**
 * Fuzzes the named decoder for `ms` milliseconds of CPU time, in a worker thread with a memory limit. `from` and
 * `count` select a range of the seed's inputs.
 *
 * @param {string} name
 * @param {{ seed?: number, ms?: number, from?: number, count?: number }} options
 * @returns {Promise<Outcome>}
 */
export function fuzz(name, { seed = 1, ms = 1000, from = 0, count = Number.POSITIVE_INFINITY }) {
  const progress = new Int32Array(new SharedArrayBuffer(4)).fill(-1);
  const worker = new Worker(new URL('./worker.js', import.meta.url), {
    workerData: { name, seed, from, count, ms, progress },
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB_MAX, maxYoungGenerationSizeMb: 16 },
  });
  return new Promise((resolve) => {
    const end = (/** @type {Outcome} */ outcome) => {
      clearInterval(watchdog);
      resolve(outcome);
      void worker.terminate();
    };
    const failed = (/** @type {string} */ what) => {
      const nth = progress[0] ?? -1;
      end({ name, inputs: nth, values: 0, rejections: 0, failure: { nth, what } });
    };
    let last = -3;
    const watchdog = setInterval(() => {
      if (progress[0] === last) failed(`input ${last} did not finish within ${INPUT_MS_MAX / 1000} s`);
      last = progress[0] ?? -3;
    }, INPUT_MS_MAX);
    worker.once('message', end);
    // Worker errors include running out of memory.
    worker.once('error', (/** @type {Error} */ error) => failed(String(error.stack ?? error)));
  });
}

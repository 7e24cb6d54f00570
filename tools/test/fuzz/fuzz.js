import { Worker } from 'node:worker_threads';

/** Room for the modules and for what one input may lead to. */
const HEAP_MIB_MAX = 96;
/** One input that takes so long has no end: the machine may have much else to do. */
const INPUT_MS_MAX = 60_000;

/**
 * @typedef {object} Outcome
 * @property {string} name
 * @property {number} inputs
 * @property {number} values how many were understood
 * @property {number} refusals and how many were refused, as they should be
 * @property {{ nth: number, what: string, input?: string, text?: string } | undefined} failure
 */

/**
 * Gives the decoder of that name inputs for so long, in a thread whose memory is bounded. `from` and `count` choose some of the seed's inputs.
 *
 * @param {string} name
 * @param {{ seed?: number, ms?: number, from?: number, count?: number }} options
 * @returns {Promise<Outcome>}
 */
export function fuzz(name, { seed = 1, ms = 1000, from = 0, count = Number.POSITIVE_INFINITY }) {
  const progress = new Int32Array(new SharedArrayBuffer(4)).fill(-1);
  const worker = new Worker(new URL('./worker.js', import.meta.url), {
    // Whoever starts it may have conditions by which packages are read from their sources.
    execArgv: [],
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
      end({ name, inputs: nth, values: 0, refusals: 0, failure: { nth, what } });
    };
    let last = -3;
    const watchdog = setInterval(() => {
      if (progress[0] === last) failed(`input ${last} has kept it busy for ${INPUT_MS_MAX / 1000} s`);
      last = progress[0] ?? -3;
    }, INPUT_MS_MAX);
    worker.once('message', end);
    // Too much memory is one of them.
    worker.once('error', (error) => failed(String(error.stack ?? error)));
  });
}

/** The worker thread that fuzzes one decoder until its time is up or an input fails, and then posts the result. */
import { isDeepStrictEqual } from 'node:util';
import { parentPort, workerData } from 'node:worker_threads';
import { DECODERS } from './decoders.js';
import { inputOf } from './mutate.js';

/** The most that a decoder may allocate for one input, whatever lengths the input declares. */
const INPUT_BYTES_MAX = 4 * 1024 * 1024;

/** @type {{ name: string, seed: number, from: number, count: number, ms: number, progress: Int32Array }} */
const { name, seed, from, count, ms, progress } = workerData;
const decoder = /** @type {import('./decoders.js').Decoder} */ (DECODERS[name]);

let allocated = 0;
countAllocations();

const samples = [];
for (const sample of decoder.samples) samples.push(typeof sample === 'string' ? Buffer.from(sample) : sample);
const result = { name, inputs: 0, values: 0, rejections: 0, failure: /** @type {object | undefined} */ (undefined) };
for (const sample of samples) await check(-1, Buffer.from(sample));
if (result.rejections > 0) fail(-1, Buffer.alloc(0), 'a sample was rejected, but samples must be valid');
// Measure CPU time, so that a busy machine does not reduce the number of inputs.
const started = process.cpuUsage().user;
for (let nth = from; nth < from + count && result.failure === undefined; nth++) {
  if (nth % 64 === 0 && process.cpuUsage().user - started > ms * 1000) break;
  Atomics.store(progress, 0, nth);
  const input = inputOf(seed, nth, samples);
  await check(nth, input);
}
Atomics.store(progress, 0, -2);
parentPort?.postMessage(result);

/**
 * @param {number} nth
 * @param {Buffer} input
 */
async function check(nth, input) {
  result.inputs += 1;
  allocated = 0;
  // Pass a copy, because the decoder may modify its input and a failure report needs the original.
  const given = Buffer.from(input);
  let value;
  try {
    value = decoder.decode(given);
    if (value instanceof Promise) value = await value;
  } catch (error) {
    const { name: kind = 'nothing', stack = String(error) } = /** @type {Error} */ (error ?? {});
    if (!decoder.errors.includes(kind)) fail(nth, input, stack);
    result.rejections += 1;
    return;
  } finally {
    if (allocated > INPUT_BYTES_MAX)
      fail(nth, input, `${allocated} bytes were allocated for an input of ${input.length} bytes`);
  }
  result.values += 1;
  if (decoder.encode === undefined) return;
  try {
    const again = decoder.decode(Buffer.from(decoder.encode(value)));
    if (!isDeepStrictEqual(plain(again), plain(value)))
      fail(nth, input, 'the value changed when it was encoded and decoded again');
  } catch (error) {
    fail(nth, input, `the value cannot be encoded and decoded again: ${/** @type {Error} */ (error).stack}`);
  }
}

/**
 * Normalises a value for comparison. All byte array types compare equal, and empty fields count as absent.
 *
 * @param {unknown} value
 * @returns {unknown}
 */
function plain(value) {
  if (ArrayBuffer.isView(value))
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('latin1');
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, plain(field)]);
  return Object.fromEntries(fields.filter(([, field]) => field !== undefined && field !== ''));
}

/**
 * @param {number} nth
 * @param {Buffer} input
 * @param {string} what
 */
function fail(nth, input, what) {
  result.failure ??= {
    nth,
    what,
    input: input.toString('hex').slice(0, 4000),
    text: input.toString('latin1').slice(0, 300),
  };
}

/** Counts buffer allocations, which are outside the heap and so escape its size limit. */
function countAllocations() {
  const { alloc, allocUnsafe, allocUnsafeSlow } = Buffer;
  const counted =
    (/** @type {(size: number, ...rest: any[]) => Buffer} */ make) =>
    (/** @type {number} */ size, /** @type {any[]} */ ...rest) => {
      allocated += size;
      return make.call(Buffer, size, ...rest);
    };
  Object.assign(Buffer, {
    alloc: counted(alloc),
    allocUnsafe: counted(allocUnsafe),
    allocUnsafeSlow: counted(allocUnsafeSlow),
  });
  globalThis.Uint8Array = new Proxy(Uint8Array, {
    construct(target, args, newTarget) {
      if (typeof args[0] === 'number') allocated += args[0];
      return Reflect.construct(target, args, newTarget);
    },
  });
}

/** Gives one decoder input after input until its time is over, and says what it did with the first that it must not do. */
import { isDeepStrictEqual } from 'node:util';
import { parentPort, workerData } from 'node:worker_threads';
import { DECODERS } from './decoders.js';
import { inputOf } from './mutate.js';

/** What one input may make a decoder allocate, however much it claims to hold. */
const INPUT_BYTES_MAX = 4 * 1024 * 1024;

/** @type {{ name: string, seed: number, from: number, count: number, ms: number, progress: Int32Array }} */
const { name, seed, from, count, ms, progress } = workerData;
const decoder = /** @type {import('./decoders.js').Decoder} */ (DECODERS[name]);

let allocated = 0;
countAllocations();

const samples = [];
for (const sample of decoder.samples) samples.push(typeof sample === 'string' ? Buffer.from(sample) : sample);
const result = { name, inputs: 0, values: 0, refusals: 0, failure: /** @type {object | undefined} */ (undefined) };
for (const sample of samples) await look(-1, Buffer.from(sample));
if (result.refusals > 0) fail(-1, Buffer.alloc(0), 'a sample was refused: it must be valid');
// Time of the processor: what else the machine does must not make it try less.
const started = process.cpuUsage().user;
for (let nth = from; nth < from + count && result.failure === undefined; nth++) {
  if (nth % 64 === 0 && process.cpuUsage().user - started > ms * 1000) break;
  Atomics.store(progress, 0, nth);
  const input = inputOf(seed, nth, samples);
  await look(nth, input);
}
Atomics.store(progress, 0, -2);
parentPort?.postMessage(result);

/**
 * @param {number} nth
 * @param {Buffer} input
 */
async function look(nth, input) {
  result.inputs += 1;
  allocated = 0;
  // Views of it are what the decoder returns: what it does to them must be seen.
  const given = Buffer.from(input);
  let value;
  try {
    value = decoder.decode(given);
    if (value instanceof Promise) value = await value;
  } catch (error) {
    const { name: kind = 'nothing', stack = String(error) } = /** @type {Error} */ (error ?? {});
    if (!decoder.errors.includes(kind)) fail(nth, input, stack);
    result.refusals += 1;
    return;
  } finally {
    if (allocated > INPUT_BYTES_MAX) fail(nth, input, `${allocated} bytes were allocated for ${input.length}`);
  }
  result.values += 1;
  if (decoder.encode === undefined) return;
  try {
    const again = decoder.decode(Buffer.from(decoder.encode(value)));
    if (!isDeepStrictEqual(plain(again), plain(value))) fail(nth, input, 'the value encodes to another one');
  } catch (error) {
    fail(nth, input, `the value cannot be encoded and decoded again: ${/** @type {Error} */ (error).stack}`);
  }
}

/**
 * What the value says: bytes are bytes in whatever kind of array, and what is empty is as good as absent.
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

/** Buffers are outside of the heap, whose bound does not see them. */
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

/**
 * Computes reflected 32-bit CRCs of long inputs in WebAssembly, sixteen bytes at a time and without a table lookup per
 * byte. Russell, "Chorba: A novel CRC32 implementation", 2024 (arXiv 2412.16398).
 *
 * A CRC is a remainder modulo a polynomial P, so adding a multiple of P does not change it. Take a multiple with few
 * terms. Its eighth power has the same number of terms, spaced by whole bytes. An input byte can therefore be
 * eliminated by XORing it into the bytes at those distances after it. Lookup tables process the few bytes that remain.
 */
import { slicingTable } from './crc-slicing.ts';
import { type Code, code, I32, i32, instantiate, local, loopWhile, V128, v128 } from './wasm-code.ts';

/** Computes the CRC of `bytes[from, to)`, continuing from `crc`. The result equals that of `slicedCrc`. */
export type Crc = (crc: number, bytes: Uint8Array, from: number, to: number) => number;

/** Maximum input per call, chosen so that the input and the tables fit in the processor's fastest cache. */
export const PIECE_BYTES: number = 32 * 1024;
/** Minimum input per call, because `crc` is XORed into the first four bytes. */
export const LEAST_BYTES: number = 4;
const VECTOR_BYTES = 16;
/** Sixteen rows of 256 words, so that the remaining bytes are also processed sixteen at a time. */
const TABLE_BYTES = 16 * 1024;
/**
 * Creates a CRC function for inputs of `LEAST_BYTES` to `PIECE_BYTES` bytes. Returns undefined if WebAssembly is
 * unavailable.
 *
 * `distancesBytes` must be ascending. With d the last distance, P must divide xᵈ + Σ xᵈ⁻ᵉ over all distances e. The
 * smallest distance must be at least 16, so that bytes within a vector are independent. A minimum of several vectors is
 * faster, because a load that overlaps a recent store is slow.
 */
export function foldingCrc(polynomial: number, distancesBytes: readonly number[]): Crc | undefined {
  const reach = distancesBytes.at(-1)!;
  const kernel = instantiate({
    parameters: [I32, I32, I32],
    locals: [I32, I32, V128],
    body: kernelBody(distancesBytes, reach),
  });
  if (kernel === undefined) return undefined;
  const { memory, run } = kernel;
  const tables = new DataView(memory.buffer);
  slicingTable(polynomial, TABLE_BYTES / 1024).forEach((remainder, i) => {
    tables.setInt32(4 * i, remainder, true);
  });
  const input = TABLE_BYTES + reach;
  return (crc, bytes, from, to) => {
    const padding = (from - to) & (VECTOR_BYTES - 1);
    memory.set(to - from === bytes.length ? bytes : bytes.subarray(from, to), input + padding);
    return ~run(~crc, padding, padding + to - from) >>> 0;
  };
}

/**
 * Generates the kernel. Its memory holds the tables, then `reach` zero bytes, then the input, left-padded with zeros to
 * whole vectors. Leading zeros do not change the remainder. Invariant: the first input vector is zero between runs.
 */
function kernelBody(distancesBytes: readonly number[], reach: number): Code {
  const [crc, padding, length, at, word, vector] = [local(0), local(1), local(2), local(3), local(4), local(5)];
  const input = TABLE_BYTES + reach;
  const next = code(at.get, i32.constant(VECTOR_BYTES), i32.add, at.set);
  // XOR in the bytes that were eliminated before `at`. Positions before the input are zero and contribute nothing.
  const gathered = code(
    code(at.get, v128.load(input)),
    ...distancesBytes.map((distance) => code(at.get, v128.load(input - distance), v128.xor)),
  );
  const lastVectors = Math.ceil(reach / VECTOR_BYTES) * VECTOR_BYTES;
  return code(
    code(padding.get, padding.get, i32.load(input), crc.get, i32.xor, i32.store(input)),
    code(i32.constant(0), crc.set),
    // Eliminate all but the last vectors by folding.
    loopWhile(
      code(at.get, i32.constant(lastVectors), i32.add, length.get, i32.lessUnsigned),
      code(at.get, gathered, v128.store(input), next),
    ),
    // Process the last vectors by table lookup. Zero each one, so that it is not also folded into later ones.
    loopWhile(
      code(at.get, length.get, i32.lessUnsigned),
      code(
        code(gathered, vector.set, at.get, v128.zero, v128.store(input)),
        ...[1, 2, 3].map((i) => code(vector.get, v128.word(i), word.set, lookUp(word.get, 12 - 4 * i))),
        code(i32.xor, i32.xor),
        code(vector.get, v128.word(0), crc.get, i32.xor, word.set, lookUp(word.get, 12), i32.xor, crc.set),
        next,
      ),
    ),
    code(i32.constant(0), v128.zero, v128.store(input)),
    crc.get,
  );
}

/** Generates the XOR of the table entries for a word's four bytes. The last byte uses table row `row`. */
function lookUp(word: Code, row: number): Code {
  const looked = [0, 1, 2, 3].map((byte) =>
    code(
      code(word, i32.constant(8 * byte), i32.shiftRightUnsigned, i32.constant(255), i32.and),
      code(i32.constant(2), i32.shiftLeft, i32.load(1024 * (row + 3 - byte))),
    ),
  );
  return code(...looked, i32.xor, i32.xor, i32.xor);
}

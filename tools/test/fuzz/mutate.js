/** Generates fuzz inputs deterministically from a seed, mostly by mutating valid samples. */

/** Boundary values for length and count fields. */
const EDGES = [0, 1, 0x7f, 0x80, 0xff, 0x7fff, 0xffff, 0x7fffffff, 0x80000000, 0xffffffff];

/**
 * Returns the nth input of a seed: either random bytes, or a sample with one to four mutations.
 *
 * @param {number} seed
 * @param {number} nth
 * @param {readonly Uint8Array[]} samples
 * @returns {Buffer}
 */
export function inputOf(seed, nth, samples) {
  const below = randomOf(seed, nth);
  if (samples.length === 0 || below(16) === 0) return Buffer.from(Array.from({ length: below(80) }, () => below(256)));
  const pick = () => Buffer.from(/** @type {Uint8Array} */ (samples[below(samples.length)]));
  /** @type {Buffer} */
  let bytes = pick();
  for (let left = 1 + below(4); left > 0; left--) bytes = changed(bytes, below, pick);
  return bytes;
}

/**
 * @param {Buffer} bytes
 * @param {(limit: number) => number} below
 * @param {() => Buffer} pick
 * @returns {Buffer}
 */
function changed(bytes, below, pick) {
  const at = below(bytes.length + 1);
  const end = Math.min(bytes.length, at + 1 + below(12));
  const [head, tail] = [bytes.subarray(0, at), bytes.subarray(end)];
  switch (below(9)) {
    case 0:
      return head;
    case 1:
      return Buffer.concat([head, tail]);
    case 2:
      return Buffer.concat([bytes.subarray(0, end), bytes.subarray(at)]);
    case 3:
      return Buffer.concat([head, Buffer.from([below(256), below(256)]), bytes.subarray(at)]);
    case 4:
      return Buffer.concat([head, pick().subarray(below(40))]);
    case 5: {
      const edge = Buffer.alloc(4);
      const value = EDGES[below(EDGES.length)] ?? 0;
      if (below(2) === 0) edge.writeUInt32LE(value);
      else edge.writeUInt32BE(value);
      return Buffer.concat([head, edge, bytes.subarray(at + 4)]);
    }
    default:
      if (at < bytes.length) bytes[at] = below(3) === 0 ? (EDGES[below(5)] ?? 0) : (bytes[at] ?? 0) ^ (1 << below(8));
      return bytes;
  }
}

/**
 * @param {number} seed
 * @param {number} nth
 * @returns {(limit: number) => number} draws a whole number below the limit
 */
function randomOf(seed, nth) {
  let state = (Math.imul(seed, 0x9e3779b1) ^ Math.imul(nth + 1, 0x85ebca6b)) >>> 0;
  return (limit) => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) % limit;
  };
}

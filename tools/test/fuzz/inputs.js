export const text = (/** @type {string} */ value) => new TextEncoder().encode(value);

/** @param {...Uint8Array} chunks */
export async function* streamOf(...chunks) {
  yield* chunks;
}

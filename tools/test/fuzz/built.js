/**
 * A module as it was built, from `packages/` on: decoders are seldom part of what a package shows.
 *
 * @param {string} path
 * @returns {Promise<any>}
 */
export const built = (path) => import(new URL(`../../../packages/${path}`, import.meta.url).href);

export const text = (/** @type {string} */ value) => new TextEncoder().encode(value);

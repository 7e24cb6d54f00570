/**
 * Imports a compiled module by its path under `packages/`, because most decoders are not public exports.
 *
 * @param {string} path
 * @returns {Promise<any>}
 */
export const built = (path) => import(new URL(`../../../packages/${path}`, import.meta.url).href);

export const text = (/** @type {string} */ value) => new TextEncoder().encode(value);

/**
 * The entry point for Node.js in the bundled package. If `index.ts` itself were one, the entry points for browsers and
 * bundlers would import its chunk, and with it the dynamic imports of `lazy.ts`.
 */
export * from '../index.ts';
